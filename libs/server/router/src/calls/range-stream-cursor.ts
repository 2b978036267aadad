/**
 * Tracks the position of a client in a RangeStream. Another member can then continue after the last
 * key, at the revision that the first message reported.
 */
import { RangeRequest, type RangeResponse, RangeStreamResponse } from '@conclave/wire';
import { FieldScanner } from '../protobuf/scanner.js';

/** Field numbers in RangeStreamResponse, RangeResponse and KeyValue. */
const RANGE_RESPONSE = 1;
const READ_REVISION = 20_001;
const HEADER = 1;
const KVS = 2;
const KEY = 1;

export class RangeStreamCursor {
  readonly #request: Uint8Array;
  #revision = 0;
  #lastKey: Uint8Array | null = null;
  #rows = 0;
  /** The rows that earlier members sent, which the current member does not count. */
  #rowsBefore = 0;
  #isComplete = false;

  constructor(request: Uint8Array) {
    this.#request = request;
  }

  /** The revision of the read, or 0 if it is unknown. */
  get revision(): number {
    return this.#revision;
  }

  get canResume(): boolean {
    return this.#revision > 0 && this.#lastKey !== null;
  }

  /** True once the client has received the last message. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Returns the request for the next member. */
  nextRequest(): Uint8Array {
    if (!this.canResume) return this.#request;
    this.#rowsBefore = this.#rows;
    const request = RangeRequest.decode(this.#request);
    const last = this.#lastKey as Uint8Array;
    request.key = new Uint8Array(last.length + 1);
    request.key.set(last);
    request.revision = this.#revision;
    if (request.limit > 0) request.limit -= this.#rows;
    return RangeRequest.encode(request);
  }

  /** Records a message from the member, and returns the message for the client. */
  advance(bytes: Uint8Array): Uint8Array {
    const message = new FieldScanner(bytes);
    let forwarded = bytes;
    while (message.next()) {
      if (message.field === RANGE_RESPONSE) this.#read(bytes, message.lo, message.hi);
      else if (message.field === READ_REVISION) {
        this.#revision = message.value;
        forwarded = bytes.subarray(0, message.tagAt);
      }
    }
    return this.#isComplete && this.#rowsBefore > 0 ? this.#withTotalCount(forwarded) : forwarded;
  }

  #read(bytes: Uint8Array, lo: number, hi: number): void {
    const response = new FieldScanner(bytes, lo, hi);
    while (response.next()) {
      if (response.field === HEADER) this.#isComplete = true;
      if (response.field !== KVS) continue;
      this.#rows++;
      const kv = new FieldScanner(bytes, response.lo, response.hi);
      if (kv.next() && kv.field === KEY) this.#lastKey = bytes.subarray(kv.lo, kv.hi);
    }
  }

  /** Adds the rows from earlier members to the count in the last message. */
  #withTotalCount(bytes: Uint8Array): Uint8Array {
    const message = RangeStreamResponse.decode(bytes);
    const response = message.rangeResponse as RangeResponse;
    const rangeResponse = { ...response, count: response.count + this.#rowsBefore };
    return RangeStreamResponse.encode({ ...message, rangeResponse });
  }
}
