/**
 * KV/RangeStream: returns a range in several messages, all at one revision.
 *
 * The first chunk fixes the revision. Each further chunk starts after the last key and is read once
 * the previous one has been sent. A large chunk is streamed from the store, and is split into several
 * messages at the client's speed. Only the final message has a header, `more` and `count`, so merging
 * all messages gives the Range response.
 *
 * A sort target without a sort order sorts as Range does, and therefore reads everything as one
 * chunk. (etcd sorts each chunk separately, which duplicates or skips keys.)
 */
import {
  ChunkedMessage,
  RESUMABLE,
  type Revision,
  type ServerCall,
  Status,
  sendChunked,
  yieldToBackground,
} from '@conclave/base';
import { type KeyGlob, type RangeResult, bytesFieldSize, writeVarint } from '@conclave/mvcc';
import type { Cancel } from '@conclave/replica';
import {
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  ResponseHeader,
  SortOrder,
  SortTarget,
  FieldReader,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { ApiErrorCode } from '../error-table.js';
import { globOf, narrowToGlob } from './key-glob.js';
import { checkRange } from './validation.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

const FIRST_CHUNK_KEYS = 10;
const CHUNK_KEYS_MAX = 65_536;
/** The limit for a message with several keys. It bounds what a transport holds for a slow client. */
const MESSAGE_BYTES_MAX = 256 * 1024;
/** Reading stops at the end of each chunk, so large chunks keep the engine busy. */
const CHUNK_BYTES = 32 * 1024 * 1024;
/** The tags of `RangeStreamResponse.range_response` and `RangeResponse.kvs`. */
const RANGE_RESPONSE_TAG = 0x0a;
const KVS_TAG = 0x12;

export class RangeStream extends ServerStreamingCall<RangeRequest> {
  protected readonly codec = RangeRequest;
  #request: RangeRequest | null = null;
  #glob: KeyGlob | null = null;
  /** Set after each message, until `drained` or the next background slice. */
  #isPaused = false;
  #cancel: Cancel | null = null;
  /** The store's revision when the stream began. */
  #storeRevision: Revision = 0;
  #count = 0;
  #sent = 0;
  #chunkKeys = FIRST_CHUNK_KEYS;
  /** The rest of the current chunk, or null while the store is reading it. */
  #chunk: FieldReader | null = null;
  #chunkBytes = 0;
  /** The encoded `kvs` fields of the next message. */
  #kvs: Uint8Array[] = [];
  #kvsBytes = 0;
  #lastRow: Uint8Array | null = null;
  /** The `more` field of the current chunk. */
  #hasMore = false;
  /** True until the read revision has been sent to a gateway that may resume the stream. */
  #sendsRevision: boolean;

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
    if (this.#isPaused) this.#resumeLater();
  }

  #resumeLater(): void {
    yieldToBackground(this.api.ports.scheduler, () => {
      if (!this.#isPaused || this.isEnded) return;
      this.#isPaused = false;
      if (this.#chunk === null) this.#read();
      else this.#split();
    });
  }

  #read(): void {
    const request = this.#request as RangeRequest;
    const denial = this.api.access.checkKeys(this.call.headers, 'range', request);
    if (denial !== null) return this.fail(denial);
    const { store } = this.api.replica.machine;
    if (this.#storeRevision === 0) this.#storeRevision = store.revision;
    // A result that is not in key order cannot be resumed.
    if (this.#isOneChunk) this.#sendsRevision = false;
    const left = request.limit > 0 ? request.limit - this.#sent : Number.POSITIVE_INFINITY;
    const limit = this.#isOneChunk ? request.limit : Math.min(this.#chunkKeys, left);
    let isPending = true;
    const done = (result: RangeResult): void => {
      isPending = false;
      this.#onChunk(result);
    };
    const read = store.range(
      { ...request, revision: this.#revision, limit },
      done,
      this.#glob,
      true,
    );
    const cancel = (): void => read?.cancel();
    if (isPending) this.#cancel = cancel;
  }

  get #isOneChunk(): boolean {
    const { countOnly, sortTarget } = this.#request as RangeRequest;
    return countOnly || sortTarget !== SortTarget.KEY;
  }

  /** The revision that is being read. */
  get #revision(): Revision {
    const requested = this.#request?.revision ?? 0;
    return requested > 0 ? requested : this.#storeRevision;
  }

  #onChunk(result: RangeResult): void {
    if (!result.ok) {
      if (result.code !== 'response-too-large' || this.#isOneChunk) return this.fail(result.code);
      this.#chunkKeys >>>= 1;
      return this.#read();
    }
    const { body, stream } = result;
    if (this.#sent === 0) this.#count = result.count;
    this.#chunk = new FieldReader(stream ?? new ChunkedMessage([body], body.length));
    this.#chunkBytes = (stream ?? body).length;
    this.#hasMore = false;
    if (stream !== undefined) {
      this.#cancel = stream.cancel.bind(stream);
      stream.open({ readable: () => this.#split(), failed: (code, text) => this.end(code, text) });
    }
    this.#split();
  }

  /** Takes the rows that have arrived, and sends a message once it is full or the chunk ends. */
  #split(): void {
    const chunk = this.#chunk;
    if (chunk === null || this.#isPaused) return;
    while (!chunk.isDone) {
      const field = chunk.peek();
      if (field === null) return;
      const isRow = field.tag === KVS_TAG;
      const isFull = this.#kvs.length > 0 && this.#kvsBytes + field.bytes > MESSAGE_BYTES_MAX;
      if (isRow && isFull) return this.#send();
      const bytes = chunk.take(field.bytes);
      if (bytes === null) return;
      if (isRow) this.#add(bytes);
      else this.#hasMore ||= RangeResponse.decode(bytes).more;
    }
    this.#endChunk();
  }

  #add(row: Uint8Array): void {
    this.#kvs.push(row);
    this.#kvsBytes += row.length;
    this.#lastRow = row;
    this.#sent++;
  }

  #endChunk(): void {
    const request = this.#request as RangeRequest;
    const last = this.#lastRow && RangeResponse.decode(this.#lastRow).kvs[0]?.key;
    const isFull = request.limit > 0 && this.#sent >= request.limit;
    if (isFull || !this.#hasMore || last == null) return this.#sendLast();
    const key = new Uint8Array(last.length + 1);
    key.set(last);
    this.#request = { ...request, key };
    this.#chunk = null;
    this.#resize();
    this.#send();
  }

  /** Sends one message, and schedules the next unless backpressure applies. */
  #send(): void {
    const readRevision = this.#sendsRevision ? this.#revision : 0;
    this.#sendsRevision = false;
    this.#isPaused = true;
    if (sendChunked(this.call, this.#takeMessage({}, {}, readRevision))) this.#resumeLater();
  }

  /** Encodes the rows between other fields of a RangeResponse, without copying them. */
  #takeMessage(
    before: Partial<RangeResponse>,
    after: Partial<RangeResponse>,
    readRevision: Revision,
  ): ChunkedMessage {
    const head = RangeResponse.encode(RangeResponse.create(before));
    const tail = RangeResponse.encode(RangeResponse.create(after));
    const outer = RangeStreamResponse.encode({ rangeResponse: null, readRevision });
    const length = head.length + this.#kvsBytes + tail.length;
    const prefix = new Uint8Array(bytesFieldSize(length) - length);
    prefix[0] = RANGE_RESPONSE_TAG;
    writeVarint(prefix, 1, length);
    const chunks = [prefix, head, ...this.#kvs, tail, outer].filter((chunk) => chunk.length > 0);
    this.#kvs = [];
    this.#kvsBytes = 0;
    return new ChunkedMessage(chunks, prefix.length + length + outer.length);
  }

  /**
   * Doubles the chunk's key count if it was below half of the target size, and halves it if it was
   * above twice that size.
   */
  #resize(): void {
    const keys = this.#chunkKeys;
    if (this.#chunkBytes < CHUNK_BYTES / 2) this.#chunkKeys = Math.min(keys * 2, CHUNK_KEYS_MAX);
    else if (this.#chunkBytes > CHUNK_BYTES * 2) this.#chunkKeys = Math.max(1, keys >>> 1);
  }

  #sendLast(): void {
    const header = ResponseHeader.decode(this.api.header(this.#storeRevision));
    const totals = { more: this.#hasMore, count: this.#count };
    sendChunked(this.call, this.#takeMessage({ header }, totals, 0));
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
