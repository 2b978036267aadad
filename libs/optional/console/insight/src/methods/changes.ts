/**
 * Insight.Changes: lists the keys that differ between two revisions. Keys that the caller may not
 * read are omitted, and the response says that some may be hidden.
 */
import { type ByteString, fromByteString, toByteString, prefixEnd } from '@conclave/base';
import { type KeyChange, changesBetween } from '../browse/key-changes.js';
import type { KeyRange } from '@conclave/mvcc';
import { ChangesRequest, ChangesResponse, type KeyChange as WireChange } from '@conclave/wire';
import type { ApiContext, ApiErrorCode, UnaryCall } from '@conclave/api';

const ROWS_DEFAULT = 100;
const ROWS_MAX = 1_000;
/** The number of keys to examine per request, which takes a few milliseconds. */
const KEYS_MAX = 20_000;

export function changes(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = ChangesRequest.decode(body);
  api.readAsRequested(call, () => {
    const response = compared(api, call, request);
    if (typeof response === 'string') call.fail(response);
    else api.reply(call, ChangesResponse.encode(ChangesResponse.create(response)));
  });
}

function compared(
  api: ApiContext,
  call: UnaryCall,
  request: ChangesRequest,
): Partial<ChangesResponse> | ApiErrorCode {
  const { store } = api.replica.machine;
  const before = request.fromRevision || store.revision;
  const after = request.toRevision || store.revision;
  if (store.gaps.isSkipped(before) || store.gaps.isSkipped(after)) return 'compacted';
  if (Math.max(before, after) > store.revision) return 'future-revision';
  if (Math.min(before, after) < store.compactRevision) return 'compacted';
  const key = toByteString(request.prefix);
  const all: KeyRange = { key, end: prefixEnd(key) };
  const readable = api.access.readableKeys(call.headers);
  if (typeof readable === 'string') return readable;
  const parts = readable === null ? [all] : readable.within(all);
  if (parts.length === 0) return 'permission-denied';
  const start = toByteString(request.from);
  const limit = Math.min(request.limit || ROWS_DEFAULT, ROWS_MAX);
  const found: KeyChange[] = [];
  let next: ByteString | null = null;
  let keysMax = KEYS_MAX;
  for (const part of parts) {
    if (next !== null || (part.end !== null && part.end <= start)) continue;
    const range = { key: part.key > start ? part.key : start, end: part.end };
    const comparison = { before, after, limit: limit - found.length, keysMax };
    const more = changesBetween(store, range, comparison);
    found.push(...more.changes);
    next = more.next;
    keysMax -= more.keys;
  }
  return {
    changes: found.map(wireChange),
    next: fromByteString(next ?? ''),
    toRevision: after,
    hidesSome: readable !== null && !readable.covers(all),
  };
}

function wireChange({ key, before, after }: KeyChange): WireChange {
  return {
    key: fromByteString(key),
    fromRevision: before?.main ?? 0,
    toRevision: after?.main ?? 0,
    recreated: before !== null && after !== null && before.create !== after.create,
  };
}
