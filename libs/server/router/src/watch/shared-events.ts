/**
 * The events of one response for a shared watch. They stay encoded. Each filtered view is computed
 * once, on first use.
 *
 * The instances for one watch form a doubly linked list, oldest first. Invariant: revisions
 * increase along the list, and no revision spans two nodes.
 */
import { ChunkedMessage, EMPTY_BYTES, assert, concatBytes } from '@conclave/base';
import { FieldScanner, pushVarintField, wrapField } from '../protobuf/scanner.js';
import { type WatchResponseSummary, dropEvents, eventRevision } from './watch-messages.js';

/** Bit flags for what a watcher omits. */
export const Omitted = { PUTS: 1, DELETES: 2, PREVIOUS: 4 } as const;

const HEADER_FIELD = 1;
const WATCH_ID_FIELD = 2;
const FRAGMENT_FIELD = 7;
const EVENTS_FIELD = 11;
/** Field numbers in an Event. */
const TYPE_FIELD = 1;
const PREVIOUS_FIELD = 3;

export class SharedEvents {
  /** The revisions of the first and the last event. */
  readonly first: number;
  readonly last: number;
  /** The revision in the header. */
  readonly revision: number;
  previous: SharedEvents | null = null;
  next: SharedEvents | null = null;
  /** The events have been evicted. A watcher that still needs them must use its own watch. */
  isEvicted = false;
  /** The encoded `header` field, including its tag and length. */
  readonly header: Uint8Array;
  /** The encoded `events` fields, indexed by `Omitted` flags. Null means that no event remains. */
  #views: (Uint8Array | null)[];

  /** Copies the events of `bytes`, which is an unfragmented WatchResponse. */
  constructor(bytes: Uint8Array, summary: WatchResponseSummary) {
    assert(
      summary.events > 0 && !summary.fragment,
      'shared watch received an empty or fragmented response',
    );
    this.revision = summary.revision;
    this.last = summary.lastRevision;
    this.header = wrapField(HEADER_FIELD, bytes.subarray(summary.headerLo, summary.headerHi));
    const all = selectFields(bytes, (scan) => scan.field === EVENTS_FIELD);
    this.#views = [all];
    const scan = new FieldScanner(all);
    scan.next();
    this.first = eventRevision(all, scan.lo, scan.hi) ?? this.last;
  }

  get bytes(): number {
    return (this.#views[0] ?? EMPTY_BYTES).length;
  }

  evict(): void {
    this.isEvicted = true;
    this.#views = [];
    if (this.next !== null) this.next.previous = null;
    // A slow client that references this node must not keep all later nodes alive.
    this.next = null;
  }

  /**
   * Returns the responses for one watcher, without events before the revision `from`. Several
   * responses are fragments, which must be sent consecutively.
   */
  responses(id: number, omitted: number, from: number, fragmentBytesMax: number): ChunkedMessage[] {
    let events = this.view(omitted);
    if (events !== null && from > this.first) {
      const cut = dropEvents(events, (revision) => revision !== null && revision < from);
      events = cut.message.length === 0 ? null : cut.message;
    }
    if (events === null) return [];
    if (this.header.length + events.length < fragmentBytesMax) return [this.#response(id, events)];
    const fragments = splitFragments(events, fragmentBytesMax - this.header.length);
    return fragments.map((fragment, i) => this.#response(id, fragment, i < fragments.length - 1));
  }

  /** Returns the events filtered by the `Omitted` flags, or null if none remain. */
  view(omitted: number): Uint8Array | null {
    assert(!this.isEvicted, 'evicted events cannot be sent');
    const known = this.#views[omitted];
    if (known !== undefined) return known;
    const cut = filterEvents(this.#views[0] as Uint8Array, omitted);
    const view = cut.length === 0 ? null : cut;
    this.#views[omitted] = view;
    return view;
  }

  /** References the events, because a copy of a large revision for each watcher would not fit. */
  #response(id: number, events: Uint8Array, fragment = false): ChunkedMessage {
    const own: number[] = [];
    if (id !== 0) pushVarintField(own, WATCH_ID_FIELD, id);
    if (fragment) pushVarintField(own, FRAGMENT_FIELD, 1);
    const { header } = this;
    const chunks = own.length === 0 ? [header, events] : [header, Uint8Array.from(own), events];
    return new ChunkedMessage(chunks, header.length + own.length + events.length);
  }
}

/** Returns a copy of the fields for which `isWanted` returns true. */
function selectFields(bytes: Uint8Array, isWanted: (scan: FieldScanner) => boolean): Uint8Array {
  const out = new Uint8Array(bytes.length);
  const scan = new FieldScanner(bytes);
  let at = 0;
  while (scan.next()) {
    if (!isWanted(scan)) continue;
    out.set(bytes.subarray(scan.tagAt, scan.at), at);
    at += scan.at - scan.tagAt;
  }
  return out.slice(0, at);
}

function filterEvents(events: Uint8Array, omitted: number): Uint8Array {
  const wanted = selectFields(events, ({ lo, hi }) => {
    const event = new FieldScanner(events, lo, hi);
    let isDelete = false;
    while (event.next()) if (event.field === TYPE_FIELD) isDelete = event.value !== 0;
    return (omitted & (isDelete ? Omitted.DELETES : Omitted.PUTS)) === 0;
  });
  if ((omitted & Omitted.PREVIOUS) === 0) return wanted;
  const parts: Uint8Array[] = [];
  const scan = new FieldScanner(wanted);
  while (scan.next()) {
    const event = selectFields(wanted.subarray(scan.lo, scan.hi), (part) => {
      return part.field !== PREVIOUS_FIELD;
    });
    parts.push(wrapField(EVENTS_FIELD, event));
  }
  return concatBytes(parts);
}

/** Splits events into fragments below `bytesMax`. Each fragment has at least one event. */
function splitFragments(events: Uint8Array, bytesMax: number): Uint8Array[] {
  const fragments: Uint8Array[] = [];
  const scan = new FieldScanner(events);
  let from = 0;
  while (scan.next()) {
    if (scan.at - from < bytesMax || scan.tagAt === from) continue;
    fragments.push(events.subarray(from, scan.tagAt));
    from = scan.tagAt;
  }
  fragments.push(events.subarray(from));
  return fragments;
}
