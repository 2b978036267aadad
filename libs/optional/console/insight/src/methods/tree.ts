/**
 * Insight.Tree: returns a window of the keys and folders under a prefix, at the current or an older
 * revision.
 *
 * Keys that the caller may not read are omitted, and the response says that some may be hidden. A
 * user who may read none of them is rejected.
 */
import {
  type Revision,
  Status,
  encodeUtf8,
  fromByteString,
  toByteString,
  prefixEnd,
} from '@conclave/base';
import { KeyGlob, type KeyRange } from '@conclave/mvcc';
import type { Outline, TreeRow } from '../browse/outline.js';
import { TreeRequest, TreeResponse } from '@conclave/wire';
import type { AccessErrorCode, ApiContext, UnaryCall } from '@conclave/api';
import type { InsightContext } from '../insight-context.js';

const LIMIT = 100;
const LIMIT_MAX = 1_000;

interface VisibleRanges {
  readonly parts: readonly KeyRange[];
  readonly hidesSome: boolean;
}

export function tree(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = TreeRequest.decode(body);
  const pattern = toByteString(request.glob);
  const glob = pattern === '' ? null : KeyGlob.parse(pattern);
  if (typeof glob === 'string')
    return call.end(Status.INVALID_ARGUMENT, `invalid pattern: ${glob}`);
  const read = (): void => {
    const part = visibleRanges(api, call, request, glob);
    if (typeof part === 'string') call.fail(part);
    else readTree(api, insight, call, request, glob, part);
  };
  const { revision } = api.replica.machine.store;
  // A past revision is immutable, so local data can serve it without a linearizable read.
  const isHere = request.revision > 0 && request.revision <= revision;
  if (isHere && typeof visibleRanges(api, call, request, glob) !== 'string') read();
  else api.readAsRequested(call, read);
}

/** Returns the requested key ranges that the caller may read. */
function visibleRanges(
  api: ApiContext,
  call: UnaryCall,
  request: TreeRequest,
  glob: KeyGlob | null,
): VisibleRanges | AccessErrorCode {
  const prefix = toByteString(request.prefix);
  // The empty key is not a client's key: it holds the marker of a revision bump.
  const all = { key: prefix === '' ? '\0' : prefix, end: prefixEnd(prefix) };
  const matching = glob === null ? all : glob.within(all);
  const readable = api.access.readableKeys(call.headers);
  if (typeof readable === 'string') return readable;
  const requested = matching ?? all;
  const parts = readable === null ? [requested] : readable.within(requested);
  if (parts.length === 0) return 'permission-denied';
  const hidesSome = readable !== null && !readable.covers(requested);
  return { parts: matching === null ? [] : parts, hidesSome };
}

function readTree(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  request: TreeRequest,
  glob: KeyGlob | null,
  { parts, hidesSome }: VisibleRanges,
): void {
  const { delimiter, early, from } = request;
  const limit = Math.min(request.limit || LIMIT, LIMIT_MAX);
  const reply = (outline: Outline, counting: boolean): void => {
    const offset = from.length > 0 ? outline.numberOf(toByteString(from)) : request.offset;
    const { revision, rowCount, keyCount } = outline;
    const rows = outline.window(offset, limit).map(wireRow);
    const response = { revision, rows, offset, rowCount, keyCount, hidesSome, counting };
    api.reply(call, TreeResponse.encode(TreeResponse.create(response)));
  };
  const revision = request.revision > 0 ? request.revision : api.replica.machine.store.revision;
  const prefix = toByteString(request.prefix);
  const level = { prefix, delimiter: toByteString(encodeUtf8(delimiter)), glob, parts };
  const name = JSON.stringify([revision, prefix, delimiter, toByteString(request.glob), parts]);
  const cancel = insight.outlines.request(name, level, revision, {
    // If the request has `early` set, respond as soon as its window is complete.
    grown: (outline) => {
      if (!early || from.length > 0 || outline.rowCount < request.offset + limit) return false;
      reply(outline, true);
      return true;
    },
    done: (result) => (result.ok ? reply(result.outline, false) : call.fail(result.code)),
  });
  if (cancel === null) return call.fail('too-many-requests');
  call.hold(() => cancel);
}

function wireRow({ name, keys, main, create, version }: TreeRow): TreeResponse['rows'][number] {
  const modRevision: Revision = main;
  return { name: fromByteString(name), keys, modRevision, createRevision: create, version };
}
