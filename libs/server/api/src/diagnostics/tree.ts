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
import { KeyGlob, type KeyRange, type Outline, type TreeRow } from '@conclave/mvcc';
import { TreeRequest, TreeResponse } from '@conclave/wire';
import type { AccessErrorCode } from '../auth/access.js';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

const LIMIT = 100;
const LIMIT_MAX = 1_000;

interface VisibleRanges {
  readonly parts: readonly KeyRange[];
  readonly hidesSome: boolean;
}

export function tree(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = TreeRequest.decode(body);
  const pattern = toByteString(request.glob);
  const glob = pattern === '' ? null : KeyGlob.parse(pattern);
  if (typeof glob === 'string')
    return call.end(Status.INVALID_ARGUMENT, `invalid pattern: ${glob}`);
  const read = (): void => {
    const part = visibleRanges(api, call, request, glob);
    if (typeof part === 'string') call.fail(part);
    else new TreeRead(api, call, request, glob, part).start();
  };
  const { revision } = api.replica.machine.store;
  // A past revision is immutable, so local data can serve it without a linearizable read.
  const isHere = request.revision > 0 && request.revision <= revision;
  if (isHere && typeof visibleRanges(api, call, request, glob) !== 'string') read();
  else api.linearizable(call, read);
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

class TreeRead {
  readonly #api: ApiContext;
  readonly #call: UnaryCall;
  readonly #request: TreeRequest;
  readonly #glob: KeyGlob | null;
  readonly #part: VisibleRanges;
  readonly #limit: number;

  constructor(
    api: ApiContext,
    call: UnaryCall,
    request: TreeRequest,
    glob: KeyGlob | null,
    part: VisibleRanges,
  ) {
    this.#api = api;
    this.#call = call;
    this.#request = request;
    this.#glob = glob;
    this.#part = part;
    this.#limit = Math.min(request.limit === 0 ? LIMIT : request.limit, LIMIT_MAX);
  }

  start(): void {
    const { prefix, delimiter } = this.#request;
    const { parts } = this.#part;
    const { store } = this.#api.replica.machine;
    const revision = this.#request.revision > 0 ? this.#request.revision : store.revision;
    const level = {
      prefix: toByteString(prefix),
      delimiter: toByteString(encodeUtf8(delimiter)),
      glob: this.#glob,
      parts,
    };
    const pattern = toByteString(this.#request.glob);
    const name = JSON.stringify([revision, level.prefix, delimiter, pattern, parts]);
    const cancel = this.#api.outlines.request(name, level, revision, {
      grown: (outline) => this.#grown(outline),
      done: (result) => {
        if (result.ok) this.#reply(result.outline, false);
        else this.#call.fail(result.code);
      },
    });
    if (cancel === null) return this.#call.fail('too-many-requests');
    this.#call.hold(() => cancel);
  }

  /** If the request has `early` set, responds as soon as its window is complete. */
  #grown(outline: Outline): boolean {
    const { early, from, offset } = this.#request;
    if (!early || from.length > 0 || outline.rowCount < offset + this.#limit) return false;
    this.#reply(outline, true);
    return true;
  }

  #reply(outline: Outline, counting: boolean): void {
    const { from, offset: requested } = this.#request;
    const offset = from.length > 0 ? outline.numberOf(toByteString(from)) : requested;
    const response = TreeResponse.create({
      revision: outline.revision,
      rows: outline.window(offset, this.#limit).map(wireRow),
      offset,
      rowCount: outline.rowCount,
      keyCount: outline.keyCount,
      hidesSome: this.#part.hidesSome,
      counting,
    });
    this.#api.reply(this.#call, TreeResponse.encode(response));
  }
}

function wireRow({ name, keys, main, create, version }: TreeRow): TreeResponse['rows'][number] {
  const modRevision: Revision = main;
  return { name: fromByteString(name), keys, modRevision, createRevision: create, version };
}
