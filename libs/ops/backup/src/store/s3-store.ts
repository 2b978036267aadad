/** An object store in an S3 bucket. `create` relies on conditional writes (`If-None-Match: *`). */
import type { Readable } from 'node:stream';
import {
  ByteReader,
  type ListOptions,
  type ObjectBody,
  ObjectError,
  type ObjectStore,
  type StoredObject,
  byName,
  withTimeout,
} from './object-store.js';
import { ATTEMPTS_MAX, type S3Request, S3Requests, TIMEOUT_MS, statusOf } from './s3-requests.js';
import type { S3Location } from './store-url.js';

/** S3 allows 10,000 parts. Doubling their size every 2,000 parts allows objects of 484 GiB. */
const FIRST_PART_BYTES = 8 * 1024 * 1024;
const PARTS_PER_SIZE = 2_000;
const PAGE_OBJECTS = 1_000;
const PRECONDITION_FAILED = 412;

interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #location: S3Location;
  readonly #requests: S3Requests;

  constructor(location: S3Location) {
    this.url = location.url;
    this.#location = location;
    this.#requests = new S3Requests(location);
  }

  /** A byte array gets one attempt, because the caller can repeat the call. */
  async create(name: string, body: ObjectBody, signal?: AbortSignal): Promise<boolean> {
    const request = { action: 'write', name, signal };
    if (body instanceof Uint8Array) return this.#put({ ...request, attempts: 1 }, body);
    const reader = new ByteReader(body);
    try {
      const first = await reader.read(FIRST_PART_BYTES);
      if (await reader.isAtEnd()) return await this.#put(request, first);
      return await this.#putParts(request, first, reader);
    } finally {
      await reader.close();
    }
  }

  /** Objects are immutable, so a download that fails resumes at its offset. */
  async *read(name: string, signal?: AbortSignal): AsyncIterable<Uint8Array> {
    const request = { action: 'read', name, signal };
    let offset = 0;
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

  async list(prefix: string, options: ListOptions = {}): Promise<StoredObject[]> {
    const { after = '', limit = Infinity, signal } = options;
    const { bucket, prefix: root } = this.#location;
    const objects: StoredObject[] = [];
    let token: string | undefined;
    do {
      const input = {
        Bucket: bucket,
        Prefix: root + prefix,
        StartAfter: after === '' ? undefined : root + after,
        ContinuationToken: token,
        MaxKeys: Math.min(limit - objects.length, PAGE_OBJECTS),
      };
      const page = await this.#requests.send(
        { action: 'list', name: prefix, signal },
        (client, sdk, abort) => client.send(new sdk.ListObjectsV2Command(input), abort),
      );
      for (const { Key = '', Size = 0, LastModified } of page.Contents ?? []) {
        const name = Key.slice(root.length);
        if (name <= after || name.endsWith('/')) continue;
        objects.push({ name, bytes: Size, modifiedMs: LastModified?.getTime() ?? 0 });
      }
      token = page.IsTruncated === true ? page.NextContinuationToken : undefined;
    } while (token !== undefined && objects.length < limit);
    // Some servers list by directory instead of by name.
    return objects.sort(byName);
  }

  async delete(name: string, signal?: AbortSignal): Promise<void> {
    await this.#requests.send({ action: 'delete', name, signal }, (client, sdk, options) =>
      client.send(new sdk.DeleteObjectCommand(this.#address(name)), options),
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
    const body = await this.#requests.send(request, (client, sdk, options) =>
      client.send(new sdk.GetObjectCommand(input), options).then(
        ({ Body }) => Body as Readable,
        (error: unknown) => {
          if ((error as Error).name === 'NoSuchKey') return null;
          throw error;
        },
      ),
    );
    if (body === null) throw new ObjectError(request.name, 'missing');
    return body;
  }

  #put(request: S3Request, body: Uint8Array): Promise<boolean> {
    const input = { ...this.#address(request.name), Body: body, IfNoneMatch: '*' };
    return this.#requests.send({ ...request, bodyBytes: body.length }, (client, sdk, options) =>
      wasCreated(client.send(new sdk.PutObjectCommand(input), options)),
    );
  }

  async #putParts(request: S3Request, first: Uint8Array, rest: ByteReader): Promise<boolean> {
    const address = this.#address(request.name);
    const { UploadId } = await this.#requests.send(request, (client, sdk, options) =>
      client.send(new sdk.CreateMultipartUploadCommand(address), options),
    );
    const upload = { ...address, UploadId };
    let isCreated = false;
    try {
      const parts: { PartNumber: number; ETag: string | undefined }[] = [];
      for (let body = first; body.length > 0;) {
        const input = { ...upload, PartNumber: parts.length + 1, Body: body };
        const { ETag } = await this.#requests.send(
          { ...request, bodyBytes: body.length },
          (client, sdk, options) => client.send(new sdk.UploadPartCommand(input), options),
        );
        parts.push({ PartNumber: input.PartNumber, ETag });
        body = await rest.read(FIRST_PART_BYTES * 2 ** Math.floor(parts.length / PARTS_PER_SIZE));
      }
      const input = { ...upload, MultipartUpload: { Parts: parts }, IfNoneMatch: '*' };
      // Some servers take longer to assemble a large object.
      const completion = { ...request, bodyBytes: parts.length * 16 * 1024 };
      isCreated = await this.#requests.send(completion, (client, sdk, options) =>
        wasCreated(client.send(new sdk.CompleteMultipartUploadCommand(input), options)),
      );
      return isCreated;
    } finally {
      if (!isCreated) {
        await this.#requests
          .send({ ...request, signal: undefined, attempts: 1 }, (client, sdk, options) =>
            client.send(new sdk.AbortMultipartUploadCommand(upload), options),
          )
          .catch(() => undefined);
      }
    }
  }
}

async function wasCreated(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (statusOf(error) === PRECONDITION_FAILED) return false;
    throw error;
  }
}
