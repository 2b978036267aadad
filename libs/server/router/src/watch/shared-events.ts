/**
 * What one response of a member brought for a shared watch, and how each kind of watcher sees it. The events
 * stay as the member encoded them; a view that leaves something out is cut once, by whoever needs it first.
 *
 * They form a list from old to new, `before` and `next`. Invariant: revisions rise along it, and none is
 * parted between two of them.
 */
import { EMPTY_BYTES, assert, concatBytes } from '@conclave/base';
import { Scanner, pushVarintField, wrapField } from '../protobuf/scanner.js';
import { type WatchResponseHead, dropEvents, eventRevision } from './watch-messages.js';

/** What a watcher does not want; a sum of these. */
export const Without = { PUTS: 1, DELETES: 2, PREVIOUS: 4 } as const;

const HEADER_FIELD = 1;
const WATCH_ID_FIELD = 2;
const FRAGMENT_FIELD = 7;
const EVENTS_FIELD = 11;
/** Of an Event. */
const TYPE_FIELD = 1;
const PREVIOUS_FIELD = 3;

export class SharedEvents {
  /** Of the first event, and of the last. */
  readonly first: number;
  readonly last: number;
  /** Revision of the header. */
  readonly revision: number;
  before: SharedEvents | null = null;
  next: SharedEvents | null = null;
  /** No longer kept: whoever still wants it has to read it elsewhere. */
  isForgotten = false;
  /** The header as it stands in a response: tag, length and bytes. */
  readonly header: Uint8Array;
  /** Fields 11 as they stand in a response, by what is left out; null: nothing is left. */
  #views: (Uint8Array | null)[];

  /** `bytes`: a whole WatchResponse with events; copied. */
  constructor(bytes: Uint8Array, head: WatchResponseHead) {
    assert(head.events > 0 && !head.fragment, 'a shared watch gets whole revisions');
    this.revision = head.revision;
    this.last = head.lastRevision;
    this.header = wrapField(HEADER_FIELD, bytes.subarray(head.headerLo, head.headerHi));
    const all = fieldsOf(bytes, (scan) => scan.field === EVENTS_FIELD);
    this.#views = [all];
    const scan = new Scanner(all);
    scan.next();
    this.first = eventRevision(all, scan.lo, scan.hi) ?? this.last;
  }

  get bytes(): number {
    return (this.#views[0] ?? EMPTY_BYTES).length;
  }

  forget(): void {
    this.isForgotten = true;
    this.#views = [];
    if (this.next !== null) this.next.before = null;
    // Who is left behind here must not hold all that came later.
    this.next = null;
  }

  /**
   * The responses for a watcher: none, one, or with `fragmentBytesMax` several that go out back to back.
   * `from`: events of earlier revisions are not for it.
   */
  responses(id: number, without: number, from: number, fragmentBytesMax: number): Uint8Array[] {
    let events = this.view(without);
    if (events !== null && from > this.first) {
      const cut = dropEvents(events, (revision) => revision !== null && revision < from);
      events = cut.message.length === 0 ? null : cut.message;
    }
    if (events === null) return [];
    if (this.header.length + events.length < fragmentBytesMax) return [this.#response(id, events)];
    const pieces = cutBetweenEvents(events, fragmentBytesMax - this.header.length);
    return pieces.map((piece, i) => this.#response(id, piece, i < pieces.length - 1));
  }

  /** The events without what `without` says; null: there are none. */
  view(without: number): Uint8Array | null {
    assert(!this.isForgotten, 'what is forgotten is not sent');
    const known = this.#views[without];
    if (known !== undefined) return known;
    const cut = withoutParts(this.#views[0] as Uint8Array, without);
    const view = cut.length === 0 ? null : cut;
    this.#views[without] = view;
    return view;
  }

  #response(id: number, events: Uint8Array, fragment = false): Uint8Array {
    const own: number[] = [];
    if (id !== 0) pushVarintField(own, WATCH_ID_FIELD, id);
    if (fragment) pushVarintField(own, FRAGMENT_FIELD, 1);
    const header = this.header;
    const out = new Uint8Array(header.length + own.length + events.length);
    out.set(header, 0);
    out.set(own, header.length);
    out.set(events, header.length + own.length);
    return out;
  }
}

/** The fields of `bytes` that `isWanted` names, as they stand there. */
function fieldsOf(bytes: Uint8Array, isWanted: (scan: Scanner) => boolean): Uint8Array {
  const out = new Uint8Array(bytes.length);
  const scan = new Scanner(bytes);
  let at = 0;
  while (scan.next()) {
    if (!isWanted(scan)) continue;
    out.set(bytes.subarray(scan.tagAt, scan.at), at);
    at += scan.at - scan.tagAt;
  }
  return out.slice(0, at);
}

function withoutParts(events: Uint8Array, without: number): Uint8Array {
  const wanted = fieldsOf(events, ({ lo, hi }) => {
    const event = new Scanner(events, lo, hi);
    let isDelete = false;
    while (event.next()) if (event.field === TYPE_FIELD) isDelete = event.value !== 0;
    return (without & (isDelete ? Without.DELETES : Without.PUTS)) === 0;
  });
  if ((without & Without.PREVIOUS) === 0) return wanted;
  const parts: Uint8Array[] = [];
  const scan = new Scanner(wanted);
  while (scan.next()) {
    const event = fieldsOf(wanted.subarray(scan.lo, scan.hi), (part) => {
      return part.field !== PREVIOUS_FIELD;
    });
    parts.push(wrapField(EVENTS_FIELD, event));
  }
  return concatBytes(parts);
}

/** Pieces below `bytesMax`, each with one event at least. */
function cutBetweenEvents(events: Uint8Array, bytesMax: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  const scan = new Scanner(events);
  let from = 0;
  while (scan.next()) {
    if (scan.at - from < bytesMax || scan.tagAt === from) continue;
    pieces.push(events.subarray(from, scan.tagAt));
    from = scan.tagAt;
  }
  pieces.push(events.subarray(from));
  return pieces;
}
