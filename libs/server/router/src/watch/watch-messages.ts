/**
 * Reads and modifies the few fields of watch messages that the router needs. Event payloads are
 * never decoded.
 *
 * A modification appends fields to the message, because the last value of a singular field wins.
 */
import { DecodeError, WatchRequest } from '@conclave/wire';
import {
  FieldScanner,
  pushVarintField,
  varintField,
  withFields,
  wrapField,
} from '../protobuf/scanner.js';

export type WatchRequestSummary =
  | { readonly type: 'create'; readonly lo: number; readonly hi: number }
  | { readonly type: 'cancel'; readonly watchId: number }
  | { readonly type: 'progress' }
  | { readonly type: 'unknown' }
  | { readonly type: 'bad' };

/**
 * Returns a request that the scanner can read. A request with groups is encoded again without them.
 * For a malformed request, returns etcd's error text.
 */
export function readableRequest(bytes: Uint8Array): Uint8Array | string {
  let request: WatchRequest;
  try {
    request = WatchRequest.decode(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return `grpc: failed to unmarshal the received message: ${error.message}`;
  }
  const summary = readWatchRequest(bytes);
  const isReadable =
    summary.type === 'create'
      ? readWatchCreate(bytes, summary.lo, summary.hi) !== null
      : summary.type !== 'bad';
  return isReadable ? bytes : WatchRequest.encode(request);
}

/** Determines the type of a request. As in etcd, the last member of the union wins. */
export function readWatchRequest(bytes: Uint8Array): WatchRequestSummary {
  const scan = new FieldScanner(bytes);
  let summary: WatchRequestSummary = { type: 'unknown' };
  while (scan.next()) {
    if (scan.field === 1) summary = { type: 'create', lo: scan.lo, hi: scan.hi };
    else if (scan.field === 2) {
      const watchId = varintField(bytes, scan.lo, scan.hi, 1);
      if (watchId === null) return { type: 'bad' };
      summary = { type: 'cancel', watchId };
    } else if (scan.field === 3) summary = { type: 'progress' };
  }
  return scan.bad ? { type: 'bad' } : summary;
}

export interface WatchCreateSummary {
  readonly startRevision: number;
  /** 0 lets the server choose the ID. */
  readonly watchId: number;
}

/** Reads the WatchCreateRequest in `bytes[lo, hi)`. Returns null if it is malformed. */
export function readWatchCreate(
  bytes: Uint8Array,
  lo: number,
  hi: number,
): WatchCreateSummary | null {
  const scan = new FieldScanner(bytes, lo, hi);
  let startRevision = 0;
  let watchId = 0;
  while (scan.next()) {
    if (scan.field === 3) startRevision = scan.value;
    else if (scan.field === 7) watchId = scan.value;
  }
  return scan.bad ? null : { startRevision, watchId };
}

/**
 * Wraps the WatchCreateRequest `create` in a WatchRequest, with the given ID and start revision.
 */
export function createRequest(create: Uint8Array, watchId: number, start: number): Uint8Array {
  const extra: number[] = [];
  pushVarintField(extra, 3, start);
  pushVarintField(extra, 7, watchId);
  return wrapField(1, withFields(create, 0, create.length, extra));
}

export function cancelRequest(watchId: number): Uint8Array {
  const body: number[] = [];
  pushVarintField(body, 1, watchId);
  return wrapField(2, Uint8Array.from(body));
}

/** Returns a WatchRequest with an empty `progress_request`, which is field 3. */
export function progressRequest(): Uint8Array {
  return Uint8Array.of(3 * 8 + 2, 0);
}

export interface WatchResponseSummary {
  /** The ResponseHeader is `bytes[headerLo, headerHi)`. */
  readonly headerLo: number;
  readonly headerHi: number;
  readonly revision: number;
  readonly watchId: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly fragment: boolean;
  readonly events: number;
  /** The revision of the last event, or 0 if there are no events. */
  readonly lastRevision: number;
}

/** Returns null if the message is malformed. */
export function readWatchResponse(bytes: Uint8Array): WatchResponseSummary | null {
  const scan = new FieldScanner(bytes);
  const summary = {
    headerLo: 0,
    headerHi: 0,
    revision: 0,
    watchId: 0,
    created: false,
    canceled: false,
    compactRevision: 0,
    fragment: false,
    events: 0,
    lastRevision: 0,
  };
  let lastLo = 0;
  let lastHi = 0;
  while (scan.next()) {
    switch (scan.field) {
      case 1:
        summary.headerLo = scan.lo;
        summary.headerHi = scan.hi;
        break;
      case 2:
        summary.watchId = scan.value;
        break;
      case 3:
        summary.created = scan.value !== 0;
        break;
      case 4:
        summary.canceled = scan.value !== 0;
        break;
      case 5:
        summary.compactRevision = scan.value;
        break;
      case 7:
        summary.fragment = scan.value !== 0;
        break;
      case 11:
        summary.events++;
        lastLo = scan.lo;
        lastHi = scan.hi;
        break;
      default:
    }
  }
  if (scan.bad) return null;
  const revision = varintField(bytes, summary.headerLo, summary.headerHi, 3);
  const last = summary.events === 0 ? 0 : eventRevision(bytes, lastLo, lastHi);
  if (revision === null || last === null) return null;
  summary.revision = revision;
  summary.lastRevision = last;
  return summary;
}

/** Returns `kv.mod_revision` of an Event, or null if it is malformed. */
export function eventRevision(bytes: Uint8Array, lo: number, hi: number): number | null {
  const scan = new FieldScanner(bytes, lo, hi);
  let revision: number | null = 0;
  while (scan.next()) {
    if (scan.field === 2) revision = varintField(bytes, scan.lo, scan.hi, 3);
    if (revision === null) return null;
  }
  return scan.bad ? null : revision;
}

/** Returns `cancel_reason` as ASCII, or an empty string if it is missing. */
export function cancelReason(bytes: Uint8Array): string {
  const scan = new FieldScanner(bytes);
  let reason = '';
  while (scan.next()) {
    if (scan.field === 6) reason = String.fromCharCode(...bytes.subarray(scan.lo, scan.hi));
  }
  return reason;
}

/** Returns the number of events at `revision`. */
export function countEventsAt(bytes: Uint8Array, revision: number): number {
  const scan = new FieldScanner(bytes);
  let count = 0;
  while (scan.next()) {
    if (scan.field === 11 && eventRevision(bytes, scan.lo, scan.hi) === revision) count++;
  }
  return count;
}

/**
 * Removes events from a response. `isDropped` is called with the revision of each event, in order.
 */
export function dropEvents(
  bytes: Uint8Array,
  isDropped: (revision: number | null) => boolean,
): { readonly message: Uint8Array; readonly dropped: number } {
  const out = new Uint8Array(bytes.length);
  const scan = new FieldScanner(bytes);
  let at = 0;
  let dropped = 0;
  while (scan.next()) {
    if (scan.field === 11 && isDropped(eventRevision(bytes, scan.lo, scan.hi))) {
      dropped++;
      continue;
    }
    out.set(bytes.subarray(scan.tagAt, scan.at), at);
    at += scan.at - scan.tagAt;
  }
  return { message: out.subarray(0, at), dropped };
}

/** Returns the response with a different revision in its header. */
export function withRevision(
  bytes: Uint8Array,
  { headerLo, headerHi }: WatchResponseSummary,
  revision: number,
): Uint8Array {
  const extra: number[] = [];
  pushVarintField(extra, 3, revision);
  const header = wrapField(1, withFields(bytes, headerLo, headerHi, extra));
  const scan = new FieldScanner(bytes);
  const rest: number[] = [];
  // Some clients use only the last header instead of merging them, so the old one is removed.
  while (scan.next()) if (scan.field !== 1) rest.push(...bytes.subarray(scan.tagAt, scan.at));
  return withFields(header, 0, header.length, rest);
}

/**
 * Converts a response, such as a rejection of a resumed watcher, to a cancellation of `watchId`.
 */
export function toCancellation(bytes: Uint8Array, watchId: number): Uint8Array {
  const extra: number[] = [];
  pushVarintField(extra, 2, watchId);
  pushVarintField(extra, 3, 0);
  pushVarintField(extra, 4, 1);
  return withFields(bytes, 0, bytes.length, extra);
}

/** Returns a progress notification for `watchId` with the header of `bytes`. */
export function progressResponse(
  bytes: Uint8Array,
  { headerLo, headerHi }: WatchResponseSummary,
  watchId: number,
): Uint8Array {
  const own: number[] = [];
  if (watchId !== 0) pushVarintField(own, 2, watchId);
  const header = wrapField(1, bytes.subarray(headerLo, headerHi));
  return withFields(header, 0, header.length, own);
}

/**
 * Returns the response to a cancel request that no member can serve. `header` is an encoded
 * ResponseHeader.
 */
export function cancelResponse(header: Uint8Array, revision: number, watchId: number): Uint8Array {
  const withRevision: number[] = [];
  pushVarintField(withRevision, 3, revision);
  const message = wrapField(1, withFields(header, 0, header.length, withRevision));
  return toCancellation(message, watchId);
}

/**
 * Returns the router's own rejection of a create request: `created` and `canceled`, with the ID -1.
 */
export function rejectedCreate(header: Uint8Array, reason: string): Uint8Array {
  const fields: number[] = [];
  pushVarintField(fields, 2, -1);
  pushVarintField(fields, 3, 1);
  pushVarintField(fields, 4, 1);
  const summary = wrapField(1, header);
  const text = wrapField(
    6,
    Uint8Array.from(reason, (c) => c.charCodeAt(0)),
  );
  return withFields(
    withFields(summary, 0, summary.length, fields),
    0,
    summary.length + fields.length,
    [...text],
  );
}
