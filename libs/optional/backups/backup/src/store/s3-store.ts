/** An object store in an S3 bucket. `create` uses conditional writes if the server supports them. */
import { createHash } from 'node:crypto';
import type { Readable } from 'node:stream';
import {
  type ListOptions,
  ObjectError,
  type ObjectStore,
  type StoredObject,
  byName,
  withTimeout,
} from './object-store.js';
import {
  ATTEMPTS_MAX,
  NOT_IMPLEMENTED,
  type S3Request,
  S3Requests,
  TIMEOUT_MS,
  statusOf,
} from './s3-requests.js';
import type { ListObjectsV2CommandOutput } from './s3-client.js';
import type { S3Location } from './store-url.js';

const PAGE_OBJECTS = 1_000;
const PARTIAL_CONTENT = 206;
const NOT_FOUND = 404;
const PRECONDITION_FAILED = 412;

interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

interface PageInput {
  readonly Bucket: string;
  readonly Prefix: string;
  readonly MaxKeys: number;
}

/** A page follows the token if there is one, and otherwise the key. */
interface PageStart {
  readonly key: string | undefined;
  readonly token?: string | undefined;
}

type Page = Pick<
  ListObjectsV2CommandOutput,
  'Contents' | 'IsTruncated' | 'NextContinuationToken'
> & { readonly isVersion2: boolean };

export class S3Store implements ObjectStore {
  readonly url: string;
  keepsVersions = false;
  readonly #location: S3Location;
  readonly #requests: S3Requests;
  /** Both are cleared when the server turns out to lack the feature. */
  #hasConditions = true;
  #hasContinuationTokens = true;

  constructor(location: S3Location) {
    this.url = location.url;
    this.#location = location;
    this.#requests = new S3Requests(location);
  }

  /** Makes one attempt, because the caller can repeat the call. */
  create(name: string, body: Uint8Array, signal?: AbortSignal): Promise<boolean> {
    return this.#put({ action: 'write', name, signal, attempts: 1 }, body);
  }

  async replace(name: string, body: Uint8Array, signal?: AbortSignal): Promise<void> {
    await this.#put({ action: 'write', name, signal }, body, false);
  }

  /** A download that fails resumes at its offset. If the object was replaced, its envelope fails to open. */
  async *read(name: string, signal?: AbortSignal, offset = 0): AsyncIterable<Uint8Array> {
    const request = { action: 'read', name, signal };
    for (let failures = 0; ;) {
      const body = await this.#get(request, offset);
      const chunks = body[Symbol.asyncIterator]() as AsyncIterator<Uint8Array>;
      try {
        for (;;) {
          const next = await withTimeout(TIMEOUT_MS, signal, () => chunks.next());
          if (next.done === true) return;
          offset += next.value.length;
          failures = 0;
          yield next.value;
        }
      } catch (error) {
        signal?.throwIfAborted();
        if (++failures >= ATTEMPTS_MAX) throw this.#requests.error(request, error);
      } finally {
        body.destroy();
      }
    }
  }

  /** Returns a complete listing or fails, because a restore would take a short one for the latest. */
  async list(prefix: string, options: ListOptions = {}): Promise<StoredObject[]> {
    const { after = '', limit = Infinity, pageSize = PAGE_OBJECTS, signal } = options;
    const { bucket, prefix: root } = this.#location;
    const request = { action: 'list', name: prefix, signal };
    const objects: StoredObject[] = [];
    let from: PageStart = { key: after === '' ? undefined : root + after };
    for (;;) {
      const MaxKeys = Math.min(limit - objects.length, pageSize);
      const page = await this.#page(
        request,
        { Bucket: bucket, Prefix: root + prefix, MaxKeys },
        from,
      );
      const contents = page.Contents ?? [];
      for (const { Key = '', Size = 0, LastModified } of contents) {
        const name = Key.slice(root.length);
        if (name <= after || name.endsWith('/')) continue;
        objects.push({ name, bytes: Size, modifiedMs: LastModified?.getTime() ?? 0 });
      }
      // Some servers list by directory instead of by name.
      if (page.IsTruncated === false || objects.length >= limit) return objects.sort(byName);
      const token = page.NextContinuationToken || undefined;
      const last = contents.at(-1)?.Key;
      const isLater = (last ?? '') > (from.key ?? '');
      const next = { key: token === undefined && isLater ? last : from.key, token };
      const isStuck =
        next.key === from.key && (token === undefined ? !page.isVersion2 : token === from.token);
      if (page.IsTruncated === undefined || isStuck) {
        throw this.#requests.error(request, new Error('the server returned an incomplete listing'));
      }
      if (token === undefined) this.#hasContinuationTokens = false;
      from = next;
    }
  }

  #page(request: S3Request, input: PageInput, { key, token }: PageStart): Promise<Page> {
    const isVersion2 = this.#hasContinuationTokens || token !== undefined;
    return this.#requests.send(request, async (client, sdk, options) => {
      const page = await (isVersion2
        ? client.send(
            new sdk.ListObjectsV2Command({ ...input, StartAfter: key, ContinuationToken: token }),
            options,
          )
        : client.send(new sdk.ListObjectsCommand({ ...input, Marker: key }), options));
      return { ...page, isVersion2 };
    });
  }

  /** AWS deletes a missing object successfully, but Google Cloud Storage returns 404. */
  async delete(name: string, signal?: AbortSignal): Promise<void> {
    await this.#requests.send({ action: 'delete', name, signal }, (client, sdk, options) =>
      client.send(new sdk.DeleteObjectCommand(this.#address(name)), options).then(
        ({ DeleteMarker }) => void (this.keepsVersions ||= DeleteMarker === true),
        (error: unknown) => {
          if (statusOf(error) !== NOT_FOUND || (error as Error).name === 'NoSuchBucket')
            throw error;
        },
      ),
    );
  }

  close(): void {
    this.#requests.close();
  }

  #address(name: string): ObjectAddress {
    return { Bucket: this.#location.bucket, Key: this.#location.prefix + name };
  }

  async #get(request: S3Request, offset: number): Promise<Readable> {
    const range = offset === 0 ? undefined : `bytes=${offset}-`;
    const input = { ...this.#address(request.name), Range: range };
    const response = await this.#requests.send(request, (client, sdk, options) =>
      client.send(new sdk.GetObjectCommand(input), options).catch((error: unknown) => {
        if ((error as Error).name === 'NoSuchKey') return null;
        throw error;
      }),
    );
    if (response === null) throw new ObjectError(request.name, 'missing');
    const body = response.Body as Readable;
    if (offset === 0 || statusOf(response) === PARTIAL_CONTENT) return body;
    // Appending the whole object to its start would make it look damaged.
    body.destroy();
    throw this.#requests.error(request, new Error('the server cannot resume a download'));
  }

  /** The fields of a request that starts an upload. */
  #destination(name: string) {
    const { kmsKey: SSEKMSKeyId } = this.#location;
    const encryption = SSEKMSKeyId !== null && {
      ServerSideEncryption: 'aws:kms' as const,
      SSEKMSKeyId,
    };
    return { ...this.#address(name), ...encryption };
  }

  #put(request: S3Request, body: Uint8Array, isNew = true): Promise<boolean> {
    const input = { ...this.#destination(request.name), ...content(body) };
    return this.#requests.send({ ...request, bodyBytes: body.length }, (client, sdk, options) =>
      this.#wasCreated(isNew, (IfNoneMatch) =>
        client.send(new sdk.PutObjectCommand({ ...input, IfNoneMatch }), options),
      ),
    );
  }

  async #wasCreated(
    isNew: boolean,
    send: (condition?: string) => Promise<unknown>,
  ): Promise<boolean> {
    const isConditional = isNew && this.#hasConditions;
    try {
      await send(isConditional ? '*' : undefined);
      return true;
    } catch (error) {
      if (statusOf(error) === PRECONDITION_FAILED) return false;
      if (statusOf(error) !== NOT_IMPLEMENTED || !isConditional) throw error;
      await send();
      this.#hasConditions = false;
      return true;
    }
  }
}

/** A bucket with Object Lock requires a checksum. This is the one that every server accepts. */
function content(body: Uint8Array): { Body: Uint8Array; ContentMD5: string } {
  return { Body: body, ContentMD5: createHash('md5').update(body).digest('base64') };
}
