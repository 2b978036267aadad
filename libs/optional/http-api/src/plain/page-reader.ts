/**
 * Reads a selection in pages. A page is limited in keys and in bytes, and only a few are read at a time,
 * so memory does not depend on the size of the values or on the number of clients.
 */
import {
  type ByteString,
  type StatusCode,
  type StreamedMessage,
  concatBytes,
  fromByteString,
  toByteString,
} from '@conclave/base';
import { type LevelRange, readLevel } from '@conclave/sdk/read-level';
import { type KeyValue, KvService, RangeResponse, FieldReader } from '@conclave/wire';
import type { ApiCaller } from './api-caller.js';
import { ApiError, callError } from './api-error.js';
import type { Cancellation } from './cancellation.js';
import { type KeySelection, type Position, positionOf, revisionOf } from './key-selection.js';
import { PAGE_REQUESTS_MAX, type PlainLimits } from './plain-limits.js';
import { ReadQueue } from './read-queue.js';

/** Where a later page starts. */
export interface PageStart {
  /** The state that the first page has read. */
  readonly eventId: string;
  readonly key: Uint8Array;
}

/** Selects one level of a prefix. */
export interface Level {
  readonly prefix: ByteString;
  readonly delimiter: ByteString;
}

export interface Page {
  readonly position: Position;
  readonly entries: readonly KeyValue[];
  /** Only in the page of a level. */
  readonly folders?: readonly Uint8Array[];
  /** Null for the last page. */
  readonly next: PageStart | null;
  /** The encodings for a list and an event stream. All readers of a shared read receive the same page. */
  json?: Buffer;
  events?: Buffer;
}

/** The tag of `RangeResponse.kvs`. */
const KVS_TAG = 0x12;
/** Encoding a page as JSON takes much longer than reading it, and renewals must not wait for that. */
const ENTRIES_PER_ITERATION = 2_000;

export function pageExpired(): ApiError {
  const message = 'the revision of this list is no longer available; start at the first page';
  return new ApiError('page-expired', message);
}

export class PageReader {
  readonly #limits: PlainLimits;
  readonly #queue: ReadQueue<Page>;
  /** The entries of the pages that were returned in this event-loop iteration. */
  #entries = 0;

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
    level: Level | null = null,
  ): Promise<Page> {
    return this.#queue.read(caller, {
      group: '',
      name: JSON.stringify([
        selection.name,
        limit,
        level?.delimiter,
        start?.eventId,
        start && toByteString(start.key),
      ]),
      // In an overload, the lists that have begun are completed first.
      mustComplete: start !== null,
      run: (cancellation) => this.#read(caller, selection, start, limit, level, cancellation),
    });
  }

  async #read(
    caller: ApiCaller,
    selection: KeySelection,
    start: PageStart | null,
    limit: number,
    level: Level | null,
    cancellation: Cancellation,
  ): Promise<Page> {
    const { pageBytes } = this.#limits;
    const revision = start === null ? 0 : revisionOf(start.eventId);
    if (revision === null) throw pageExpired();
    let eventId = start?.eventId;
    let position!: Position;
    const read = async (range: LevelRange): Promise<RangeResponse> => {
      const response = await caller.call(KvService.range, range, {
        cancellation,
        readStreamed: (message) => readFirstKeys(message, pageBytes),
      });
      const current = positionOf(response);
      const resumed = eventId === undefined ? current : selection.resume(eventId, current);
      if (resumed === null) throw pageExpired();
      position = resumed;
      eventId = selection.eventId(position);
      return response;
    };
    const range = { key: (start ?? selection).key, rangeEnd: selection.rangeEnd, revision, limit };
    const { next, ...content } = await (level === null
      ? keysPage(read, range, pageBytes)
      : levelPage(read, range, pageBytes, level));
    await this.#pace(content.entries.length);
    return {
      ...content,
      position,
      next: next && { eventId: selection.eventId(position), key: next },
    };
  }

  /** The page keeps its slot meanwhile, so equal reads are combined. */
  async #pace(entries: number): Promise<void> {
    while (this.#entries >= ENTRIES_PER_ITERATION)
      await new Promise((resolve) => setImmediate(resolve));
    if (this.#entries === 0 && entries > 0) setImmediate(() => (this.#entries = 0));
    this.#entries += entries;
  }
}

type ReadRange = (range: LevelRange) => Promise<RangeResponse>;
type PageContent = Pick<Page, 'entries' | 'folders'> & { readonly next: Uint8Array | null };

async function keysPage(
  read: ReadRange,
  range: LevelRange,
  bytesMax: number,
): Promise<PageContent> {
  const { kvs, more } = await read(range);
  const entries = firstKeys(kvs, bytesMax);
  const last = more || entries.length < kvs.length ? entries.at(-1) : undefined;
  return { entries, next: last ? concatBytes([last.key, Uint8Array.of(0)]) : null };
}

async function levelPage(
  read: ReadRange,
  range: LevelRange,
  bytesMax: number,
  level: Level,
): Promise<PageContent> {
  const [prefix, delimiter] = [fromByteString(level.prefix), fromByteString(level.delimiter)];
  const query = { ...range, prefix, delimiter, bytesMax, requestsMax: PAGE_REQUESTS_MAX };
  const { entries, next } = await readLevel(query, read);
  const folders = entries.filter(({ kv }) => kv === null).map(({ name }) => name);
  return { entries: entries.flatMap(({ kv }) => kv ?? []), folders, next };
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
    const failed = (code: StatusCode, text: string): void => reject(callError(code, text));
    if (message.length <= bytesMax)
      return message.collect((bytes) => resolve(RangeResponse.decode(bytes)), failed);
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
    message.open({ readable, failed });
    readable();
  });
}
