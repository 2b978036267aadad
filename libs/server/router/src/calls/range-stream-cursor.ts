/**
 * How far a client has got with a RangeStream, so that another member can go on with it when the one that
 * answers is lost: behind the last key, at the revision that the first message told.
 */
import { RangeRequest, type RangeResponse, RangeStreamResponse } from '@conclave/wire';
import { Scanner } from '../protobuf/scanner.js';

/** Fields of RangeStreamResponse, RangeResponse and KeyValue. */
const ANSWER = 1;
const READ_REVISION = 20_001;
const HEADER = 1;
const KVS = 2;
const KEY = 1;

export class RangePlace {
  readonly #request: Uint8Array;
  #revision = 0;
  #lastKey: Uint8Array | null = null;
  #rows = 0;
  /** Of these, rows of earlier members: the present one does not count them. */
  #rowsBefore = 0;
  #isComplete = false;

  /** `request`: the client's own. */
  constructor(request: Uint8Array) {
    this.#request = request;
  }

  /** 0: not known. */
  get revision(): number {
    return this.#revision;
  }

  get canGoOn(): boolean {
    return this.#revision > 0 && this.#lastKey !== null;
  }

  /** The client has the last message. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** What the next member is asked for. */
  next(): Uint8Array {
    if (!this.canGoOn) return this.#request;
    this.#rowsBefore = this.#rows;
    const request = RangeRequest.decode(this.#request);
    const last = this.#lastKey as Uint8Array;
    request.key = new Uint8Array(last.length + 1);
    request.key.set(last);
    request.revision = this.#revision;
    if (request.limit > 0) request.limit -= this.#rows;
    return RangeRequest.encode(request);
  }

  /** Notes a message of the member; answers what the client gets of it. */
  passed(bytes: Uint8Array): Uint8Array {
    const message = new Scanner(bytes);
    let told = bytes;
    while (message.next()) {
      if (message.field === ANSWER) this.#read(bytes, message.lo, message.hi);
      else if (message.field === READ_REVISION) {
        this.#revision = message.value;
        told = bytes.subarray(0, message.tagAt);
      }
    }
    return this.#isComplete && this.#rowsBefore > 0 ? this.#counted(told) : told;
  }

  #read(bytes: Uint8Array, lo: number, hi: number): void {
    const answer = new Scanner(bytes, lo, hi);
    while (answer.next()) {
      if (answer.field === HEADER) this.#isComplete = true;
      if (answer.field !== KVS) continue;
      this.#rows++;
      const kv = new Scanner(bytes, answer.lo, answer.hi);
      if (kv.next() && kv.field === KEY) this.#lastKey = bytes.subarray(kv.lo, kv.hi);
    }
  }

  /** The last message, with the rows of earlier members in its count. */
  #counted(bytes: Uint8Array): Uint8Array {
    const message = RangeStreamResponse.decode(bytes);
    const answer = message.rangeResponse as RangeResponse;
    const rangeResponse = { ...answer, count: answer.count + this.#rowsBefore };
    return RangeStreamResponse.encode({ ...message, rangeResponse });
  }
}
