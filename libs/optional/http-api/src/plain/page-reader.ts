/**
 * Reads a selection in pages. A page is limited in keys and in bytes, and only a few are read at a time,
 * so memory does not depend on the size of the values or on the number of clients.
 */
import { type StatusCode, type StreamedMessage, concatBytes, toByteString } from '@conclave/base';
import { type KeyValue, KvService, RangeResponse, FieldReader } from '@conclave/wire';
import type { ApiCaller } from './api-caller.js';
import { ApiError, callError } from './api-error.js';
import type { Cancellation } from './cancellation.js';
import { type KeySelection, type Position, positionOf, revisionOf } from './key-selection.js';
import type { PlainLimits } from './plain-limits.js';
import { ReadQueue } from './read-queue.js';

/** Where a later page starts. */
export interface PageStart {
  /** The state that the first page has read. */
  readonly eventId: string;
  readonly key: Uint8Array;
}

export interface Page {
  readonly position: Position;
  readonly entries: readonly KeyValue[];
  /** Null for the last page. */
  readonly next: PageStart | null;
}

/** The tag of `RangeResponse.kvs`. */
const KVS_TAG = 0x12;

export function pageExpired(): ApiError {
  const message = 'the revision of this list is no longer available; start at the first page';
  return new ApiError('page-expired', message);
}

export class PageReader {
  readonly #limits: PlainLimits;
  readonly #queue: ReadQueue<Page>;

  constructor(limits: PlainLimits) {
    this.#limits = limits;
    this.#queue = new ReadQueue(limits);
  }

  /** Fails with `page-expired` if a compaction or a recovery has removed the state of `start`. */
  read(
    caller: ApiCaller,
    selection: KeySelection,
    start: PageStart | null,
    limit: number,
  ): Promise<Page> {
    return this.#queue.read(caller, {
      group: '',
      name: JSON.stringify([
        selection.name,
        limit,
        start?.eventId,
        start && toByteString(start.key),
      ]),
      // In an overload, the lists that have begun are completed first.
      mustComplete: start !== null,
      run: (cancellation) => this.#read(caller, selection, start, limit, cancellation),
    });
  }

  async #read(
    caller: ApiCaller,
    selection: KeySelection,
    start: PageStart | null,
    limit: number,
    cancellation: Cancellation,
  ): Promise<Page> {
    const { pageBytes } = this.#limits;
    const revision = start === null ? 0 : revisionOf(start.eventId);
    if (revision === null) throw pageExpired();
    const response = await caller.call(
      KvService.range,
      { key: (start ?? selection).key, rangeEnd: selection.rangeEnd, revision, limit },
      { cancellation, readStreamed: (message) => readFirstKeys(message, pageBytes) },
    );
    const current = positionOf(response);
    const position = start === null ? current : selection.resume(start.eventId, current);
    if (position === null) throw pageExpired();
    const entries = firstKeys(response.kvs, pageBytes);
    const last = entries.at(-1);
    const hasMore = response.more || entries.length < response.kvs.length;
    if (!hasMore || last === undefined) return { position, entries, next: null };
    const key = concatBytes([last.key, Uint8Array.of(0)]);
    return { position, entries, next: { eventId: selection.eventId(position), key } };
  }
}

/** Returns the keys up to the one that reaches `bytesMax`. */
function firstKeys(kvs: readonly KeyValue[], bytesMax: number): readonly KeyValue[] {
  let bytes = 0;
  const last = kvs.findIndex(({ key, value }) => (bytes += key.length + value.length) >= bytesMax);
  return last < 0 ? kvs : kvs.slice(0, last + 1);
}

/** Decodes a large response up to the key that reaches `bytesMax`, and cancels the rest. */
function readFirstKeys(message: StreamedMessage, bytesMax: number): Promise<RangeResponse> {
  return new Promise((resolve, reject) => {
    const reader = new FieldReader(message);
    const fields: Uint8Array[] = [];
    const decode = (): RangeResponse => RangeResponse.decode(concatBytes(fields));
    const readable = (): void => {
      while (!reader.isDone) {
        const next = reader.peek();
        if (next?.tag === KVS_TAG && reader.offset >= bytesMax) {
          message.cancel();
          return resolve({ ...decode(), more: true });
        }
        const field = next && reader.take(next.bytes);
        if (field === null) return;
        fields.push(field);
      }
      resolve(decode());
    };
    const failed = (code: StatusCode, text: string): void => reject(callError(code, text));
    message.open({ readable, failed });
    readable();
  });
}
