/**
 * Reads and modifies the few fields of watch messages that the router needs. Event payloads are
 * never decoded.
 *
 * A modification appends fields to the message, because the last value of a singular field wins.
 */
import { DecodeError, WatchRequest, FieldScanner } from '@conclave/wire';
import { EMPTY_BYTES, concatBytes, fromByteString } from '@conclave/base';
import { selectFields, varintField, withVarints, wrapField } from '../protobuf/scanner.js';

/** Field numbers in WatchCreateRequest, WatchResponse and ResponseHeader. */
const Create = { START_REVISION: 3, PROGRESS_NOTIFY: 4, WATCH_ID: 7 } as const;
const [HEADER, WATCH_ID, CREATED, CANCELED, COMPACT_REVISION, CANCEL_REASON] = [1, 2, 3, 4, 5, 6];
const [FRAGMENT, EVENTS] = [7, 11];
const HEADER_REVISION = 3;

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
  readonly progressNotify: boolean;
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
  let progressNotify = false;
  while (scan.next()) {
    if (scan.field === Create.START_REVISION) startRevision = scan.value;
    else if (scan.field === Create.WATCH_ID) watchId = scan.value;
    else if (scan.field === Create.PROGRESS_NOTIFY) progressNotify = scan.value !== 0;
  }
  return scan.bad ? null : { startRevision, watchId, progressNotify };
}

/**
 * Wraps the WatchCreateRequest `create` in a WatchRequest, with the given ID and start revision.
 */
export function createRequest(create: Uint8Array, watchId: number, start: number): Uint8Array {
  const fields = { [Create.START_REVISION]: start, [Create.WATCH_ID]: watchId };
  return wrapField(1, withVarints(create, fields));
}

export function cancelRequest(watchId: number): Uint8Array {
  return wrapField(2, withVarints(EMPTY_BYTES, { 1: watchId }));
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
    const { field, value } = scan;
    if (field === EVENTS) {
      summary.events++;
      lastLo = scan.lo;
      lastHi = scan.hi;
    } else if (field === HEADER) {
      summary.headerLo = scan.lo;
      summary.headerHi = scan.hi;
    } else if (field === WATCH_ID) summary.watchId = value;
    else if (field === CREATED) summary.created = value !== 0;
    else if (field === CANCELED) summary.canceled = value !== 0;
    else if (field === COMPACT_REVISION) summary.compactRevision = value;
    else if (field === FRAGMENT) summary.fragment = value !== 0;
  }
  if (scan.bad) return null;
  const revision = varintField(bytes, summary.headerLo, summary.headerHi, HEADER_REVISION);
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
    if (scan.field === CANCEL_REASON)
      reason = String.fromCharCode(...bytes.subarray(scan.lo, scan.hi));
  }
  return reason;
}

/** Returns the number of events at `revision`. */
export function countEventsAt(bytes: Uint8Array, revision: number): number {
  const scan = new FieldScanner(bytes);
  let count = 0;
  while (scan.next()) {
    if (scan.field === EVENTS && eventRevision(bytes, scan.lo, scan.hi) === revision) count++;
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
  let dropped = 0;
  const message = selectFields(bytes, ({ field, lo, hi }) => {
    const isKept = field !== EVENTS || !isDropped(eventRevision(bytes, lo, hi));
    if (!isKept) dropped++;
    return isKept;
  });
  return { message, dropped };
}

/** Returns the response with a different revision in its header. */
export function withRevision(
  bytes: Uint8Array,
  { headerLo, headerHi }: WatchResponseSummary,
  revision: number,
): Uint8Array {
  const header = headerAt(bytes.subarray(headerLo, headerHi), revision);
  // Some clients use only the last header instead of merging them, so the old one is removed.
  return concatBytes([header, selectFields(bytes, ({ field }) => field !== HEADER)]);
}

/** Returns the `header` field for an encoded ResponseHeader, with another revision. */
function headerAt(header: Uint8Array, revision: number): Uint8Array {
  return wrapField(HEADER, withVarints(header, { [HEADER_REVISION]: revision }));
}

/**
 * Converts a response, such as a rejection of a resumed watcher, to a cancellation of `watchId`.
 */
export function toCancellation(bytes: Uint8Array, watchId: number): Uint8Array {
  return withVarints(bytes, { [WATCH_ID]: watchId, [CREATED]: 0, [CANCELED]: 1 });
}

/** Returns a progress notification for `watchId` with the header of `bytes`. */
export function progressResponse(
  bytes: Uint8Array,
  { headerLo, headerHi }: WatchResponseSummary,
  watchId: number,
): Uint8Array {
  const header = wrapField(HEADER, bytes.subarray(headerLo, headerHi));
  return watchId === 0 ? header : withVarints(header, { [WATCH_ID]: watchId });
}

/**
 * Returns the response to a cancel request that no member can serve. `header` is an encoded
 * ResponseHeader.
 */
export function cancelResponse(header: Uint8Array, revision: number, watchId: number): Uint8Array {
  return toCancellation(headerAt(header, revision), watchId);
}

/**
 * Returns the router's own rejection of a create request: `created` and `canceled`, with the ID -1.
 */
export function rejectedCreate(header: Uint8Array, reason: string): Uint8Array {
  const fields = { [WATCH_ID]: -1, [CREATED]: 1, [CANCELED]: 1 };
  const text = wrapField(CANCEL_REASON, fromByteString(reason));
  return concatBytes([withVarints(wrapField(HEADER, header), fields), text]);
}
