/**
 * KV/RangeStream: returns a range in several messages, all at one revision.
 *
 * The first chunk fixes the revision. Each further chunk starts after the last key and is read once
 * the previous one has been sent, so memory use is bounded by one chunk. Only the final message has
 * a header, `more` and `count`, so merging all messages gives the Range response.
 *
 * A sort target without a sort order sorts as Range does, and therefore reads everything as one
 * chunk. (etcd sorts each chunk separately, which duplicates or skips keys.)
 */
import { RESUMABLE, type Revision, type ServerCall, Status } from '@conclave/base';
import type { KeyGlob, RangeResult } from '@conclave/mvcc';
import type { Cancel } from '@conclave/replica';
import {
  KeyValue,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  ResponseHeader,
  SortOrder,
  SortTarget,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { ApiErrorCode } from '../error-table.js';
import { globOf, narrowToGlob } from './key-glob.js';
import { checkRange } from './validation.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

const FIRST_CHUNK_KEYS = 10;
const CHUNK_KEYS_MAX = 65_536;
/** The limit for a message with several keys. Most clients accept 4 MiB. */
const MESSAGE_BYTES_MAX = 2 * 1024 * 1024;

type Fields = Partial<RangeResponse>;

export class RangeStream extends ServerStreamingCall<RangeRequest> {
  protected readonly codec = RangeRequest;
  #request: RangeRequest | null = null;
  #glob: KeyGlob | null = null;
  #waitingForCredit = false;
  #cancel: Cancel | null = null;
  /** The store's revision when the stream began. */
  #storeRevision: Revision = 0;
  #count = 0;
  #sent = 0;
  #chunkKeys = FIRST_CHUNK_KEYS;
  /** The current chunk. The rows before `#at` have been sent. */
  #rows: readonly KeyValue[] = [];
  #at = 0;
  /** True until the read revision has been sent to a gateway that may resume the stream. */
  #sendsRevision: boolean;
  /** The fields of the final message, or null while there are more chunks to read. */
  #final: Fields | null = null;

  constructor(api: ApiContext, call: ServerCall) {
    super(api, call);
    this.#sendsRevision = call.headers.metadata.has(RESUMABLE);
  }

  protected start(request: RangeRequest): void {
    const invalid = validate(request);
    if (invalid !== null) return this.fail(invalid);
    const glob = globOf(this.call.headers.metadata);
    if (typeof glob === 'string') return this.end(Status.INVALID_ARGUMENT, glob);
    this.#glob = glob;
    this.#request = narrowToGlob(request, glob);
    if (this.#request.serializable) return this.#read();
    const cancel = this.api.replica.linearizableRead(this.api.requestTimeoutMs, (error) => {
      this.#cancel = null;
      if (this.isEnded) return;
      if (error !== null) this.fail(error);
      else this.#read();
    });
    if (!this.isEnded && this.#storeRevision === 0) this.#cancel = cancel;
  }

  protected release(): void {
    this.#cancel?.();
  }

  drained(): void {
    if (!this.#waitingForCredit) return;
    this.#waitingForCredit = false;
    this.#next();
  }

  #read(): void {
    const request = this.#request as RangeRequest;
    const denial = this.api.access.checkKeys(this.call.headers, 'range', request);
    if (denial !== null) return this.fail(denial);
    const { store } = this.api.replica.machine;
    if (this.#storeRevision === 0) this.#storeRevision = store.revision;
    const revision = this.#revision;
    if (request.countOnly || request.sortTarget !== SortTarget.KEY) {
      // A result that is not in key order cannot be resumed.
      this.#sendsRevision = false;
      return store.range(
        { ...request, revision },
        (result) => this.#onFullResult(result),
        this.#glob,
      );
    }
    const left = request.limit > 0 ? request.limit - this.#sent : Number.POSITIVE_INFINITY;
    const limit = Math.min(this.#chunkKeys, left);
    const done = (result: RangeResult): void => this.#chunk(result, limit);
    store.range({ ...request, revision, limit }, done, this.#glob);
  }

  /** The revision that is being read. */
  get #revision(): Revision {
    const requested = this.#request?.revision ?? 0;
    return requested > 0 ? requested : this.#storeRevision;
  }

  #onFullResult(result: RangeResult): void {
    if (this.isEnded) return;
    if (!result.ok) return this.fail(result.code);
    const { kvs, more, count } = RangeResponse.decode(result.body);
    this.#take(kvs, { more, count });
  }

  #chunk(result: RangeResult, requested: number): void {
    if (this.isEnded) return;
    if (!result.ok) return this.fail(result.code);
    const request = this.#request as RangeRequest;
    const { kvs, more } = RangeResponse.decode(result.body);
    if (this.#sent === 0) this.#count = result.count;
    this.#sent += kvs.length;
    const full = request.limit > 0 && this.#sent >= request.limit;
    const last = kvs[kvs.length - 1];
    if (full || !more || last === undefined) {
      return this.#take(kvs, { more: full && this.#count > this.#sent, count: this.#count });
    }
    const key = new Uint8Array(last.key.length + 1);
    key.set(last.key);
    this.#request = { ...request, key };
    this.#resize(result.body.length, requested);
    this.#take(kvs, null);
  }

  #take(rows: readonly KeyValue[], final: Fields | null): void {
    this.#rows = rows;
    this.#at = 0;
    this.#final = final;
    this.#send();
  }

  /** Sends one message, and schedules the next unless backpressure applies. */
  #send(): void {
    const kvs = this.#takeMessageRows();
    if (this.#final !== null && this.#at === this.#rows.length) return this.#last(kvs, this.#final);
    const rangeResponse = RangeResponse.create({ kvs });
    const readRevision = this.#sendsRevision ? this.#revision : 0;
    this.#sendsRevision = false;
    const sent = this.call.send(RangeStreamResponse.encode({ rangeResponse, readRevision }));
    if (!sent) this.#waitingForCredit = true;
    else this.api.ports.scheduler.yieldTo(() => this.#next());
  }

  /** Takes as many rows as fit into a message, and at least one if any remain. */
  #takeMessageRows(): KeyValue[] {
    const kvs: KeyValue[] = [];
    let bytes = 0;
    for (; this.#at < this.#rows.length; this.#at++) {
      const kv = this.#rows[this.#at] as KeyValue;
      bytes += KeyValue.sizeOf(kv);
      if (bytes > MESSAGE_BYTES_MAX && kvs.length > 0) break;
      kvs.push(kv);
    }
    return kvs;
  }

  #next(): void {
    if (this.isEnded) return;
    if (this.#at < this.#rows.length) this.#send();
    else this.#read();
  }

  /**
   * Doubles the chunk's key count if it was below half of the target size, and halves it if it was
   * above twice that size.
   */
  #resize(bytes: number, keys: number): void {
    const targetBytes = this.api.options.maxRequestBytes;
    if (bytes < targetBytes / 2) this.#chunkKeys = Math.min(keys * 2, CHUNK_KEYS_MAX);
    else if (bytes > targetBytes * 2) this.#chunkKeys = Math.max(1, keys >>> 1);
  }

  #last(kvs: KeyValue[], fields: Fields): void {
    const header = ResponseHeader.decode(this.api.header(this.#storeRevision));
    const rangeResponse = RangeResponse.create({ ...fields, header, kvs });
    this.call.send(RangeStreamResponse.encode({ rangeResponse, readRevision: 0 }));
    this.end(Status.OK, '');
  }
}

function validate(request: RangeRequest): ApiErrorCode | null {
  const error = checkRange(request);
  if (error !== null) return error;
  const { sortOrder, sortTarget } = request;
  const isNatural = sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY;
  if (sortOrder !== SortOrder.NONE && !isNatural) return 'stream-sort';
  const filters =
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0;
  return filters ? 'stream-filters' : null;
}
