/**
 * Applies v2 requests to the key tree and produces their events.
 *
 * The result depends only on the keys and the request, whose `time` serves as the clock. `waits` is
 * local to this member and is not replicated.
 */
import { announcePart } from '@conclave/base';
import { V2Counts, type V2Request } from '@conclave/wire';
import {
  type Action,
  type NodeFields,
  encodeEvent,
  hasLongValue,
  nodeFields,
} from './event-json.js';
import { EventWindow, type WindowChanges, type WaitQuery } from './event-window.js';
import { V2Node } from './node.js';
import { joinPath, splitPath } from './path.js';
import { NodeTree, type TreeChanges } from './tree.js';
import { type V2Event, V2StoreError, V2StoreErrorCode } from './types.js';
import { ValueQuoter } from './value-quoter.js';
import { Waits } from './waits.js';

/** The maximum number of nodes that one log entry expires. The rest wait for the next entry. */
const EXPIRED_PER_ENTRY = 250;
/** Limits path depth, because each directory's row key contains its full path. */
const DEPTH_MAX = 256;
/** Bounds the row keys that one request creates. No path that fits into HTTP headers exceeds it. */
const ROW_KEYS_LENGTH_MAX = DEPTH_MAX * 32 * 1024;
/** 2000-01-01. An earlier expiration is treated as none. */
const EARLIEST_NS = 946_684_800_000_000_000n;
/** The length of an in-order key's name. */
const DIGITS = 20;

export type V2Outcome =
  | { readonly ok: true; readonly event: V2Event; readonly isCreated: boolean }
  | { readonly ok: false; readonly error: V2StoreError };

export interface V2Changes {
  readonly tree: TreeChanges;
  readonly window: WindowChanges;
}

/** An event before it is encoded. */
interface Change {
  readonly action: Action;
  readonly node: NodeFields;
  readonly previous: NodeFields | null;
  readonly isRefresh: boolean;
  readonly removed: V2Node | null;
}

type Counted = 'sets' | 'delete' | 'create' | 'update' | 'compareAndSwap' | 'compareAndDelete';

/** Validates a request before it is proposed. Returns null if it is valid. */
export function validateV2Request({ method, path }: V2Request): V2StoreError | null {
  const depth = splitPath(path).length;
  const invalid = (cause: string): V2StoreError =>
    new V2StoreError(V2StoreErrorCode.INVALID_FORM, cause);
  if (depth > DEPTH_MAX) return invalid(`the path has more than ${DEPTH_MAX} segments`);
  if ((method !== 'PUT' && method !== 'POST') || depth * path.length <= ROW_KEYS_LENGTH_MAX) {
    return null;
  }
  return invalid(`the path is too long for its ${depth} segments: ${path.length} characters`);
}

export class V2Store {
  readonly tree = new NodeTree();
  readonly window = new EventWindow();
  readonly waits = new Waits();
  readonly #quoter = new ValueQuoter();
  #counts = V2Counts.create();
  #index = 0;
  #isChanged = false;

  /** The index of the last change, reported as X-Etcd-Index. */
  get index(): number {
    return this.#index;
  }

  /** True if the store has never changed. */
  get isNew(): boolean {
    return this.#index === 0;
  }

  /** Estimated memory used by the keys. */
  get bytes(): number {
    return this.tree.bytes;
  }

  nodeAt(path: string): V2Node | V2StoreError {
    return this.tree.find(splitPath(path));
  }

  /** Returns the query for a wait request. Without `since`, it starts at the next index. */
  queryOf({ path, recursive, since, resumed }: V2Request): WaitQuery {
    return {
      path: joinPath(splitPath(path)),
      isRecursive: recursive,
      since: since === 0 ? this.#index + 1 : since,
      isResumed: resumed,
    };
  }

  /** Operation counters for /v2/stats/store. */
  get counts(): V2Counts {
    return this.#counts;
  }

  /** Advances to `index` without an event, as etcd does for member changes. */
  skipTo(index: number): void {
    if (index <= this.#index) return;
    this.#isChanged = true;
    this.#index = index;
    this.window.skipTo(index);
  }

  /** Does a part of the work of `change` ahead, without changing the store. Returns true when done. */
  prepare(request: V2Request): boolean {
    const { method, path, prevExist } = request;
    const values = [request.val];
    const node = this.nodeAt(path);
    if (node instanceof V2Node && !node.isDir && hasLongValue(node)) {
      // A request that fails has no event.
      const isCreation = method === 'POST' || (method === 'PUT' && prevExist === false);
      if (isCreation || checkCompare(node, path, request) !== null) return true;
      values.push(node.value);
    }
    return this.#quoter.prepare(values.filter((value) => hasLongValue({ value })));
  }

  /**
   * Applies a PUT, POST or DELETE. Returns null for any other method. If `time` is 0, as in etcd's
   * WAL, the event omits TTLs.
   */
  change(request: V2Request): V2Outcome | null {
    const { method, prevExist } = request;
    const isCompared = request.prevIndex !== 0 || request.prevValue !== '';
    if (method === 'POST') return this.#count('create', this.#create(request, true));
    if (method === 'DELETE') {
      if (isCompared)
        return this.#count('compareAndDelete', this.#delete('compareAndDelete', request));
      return this.#count('delete', this.#delete('delete', request));
    }
    if (method !== 'PUT') return null;
    if (prevExist === false) return this.#count('create', this.#create(request, false));
    if (isCompared) return this.#count('compareAndSwap', this.#update('compareAndSwap', request));
    if (prevExist === true) return this.#count('update', this.#update('update', request));
    return this.#count('sets', this.#set(request));
  }

  /** Removes up to `EXPIRED_PER_ENTRY` expired nodes, earliest first, and returns their number. */
  expire(nowNs: bigint): number {
    let count = 0;
    for (; count < EXPIRED_PER_ENTRY; count++) {
      const node = this.tree.due(nowNs);
      if (node === null) break;
      this.#isChanged = true;
      this.#counts.expireCount++;
      this.#remove(node, node.path, 'expire', nowNs);
    }
    return count;
  }

  /** Returns the changes since the last call, or null if there are none. */
  takeChanges(): V2Changes | null {
    if (!this.#isChanged) return null;
    this.#isChanged = false;
    return { tree: this.tree.takeChanges(), window: this.window.takeChanges() };
  }

  restoreHead(index: number, historyStart: number, counts: V2Counts): void {
    this.#index = index;
    this.#counts = counts;
    this.window.restoreStart(historyStart);
  }

  /** Call once, after the head, `tree` and `window` have been restored. */
  restored(): void {
    this.window.skipTo(this.#index);
    this.window.takeChanges();
    this.tree.takeChanges();
    this.waits.wakeAll();
  }

  reset(): void {
    this.tree.reset();
    this.window.reset();
    this.#index = 0;
    this.#isChanged = false;
    this.#counts = V2Counts.create();
  }

  #set(request: V2Request): V2Outcome {
    const names = splitPath(request.path);
    const found = this.tree.find(names);
    const isRefresh = request.refresh === true;
    if (found instanceof V2StoreError) {
      if (isRefresh || found.code !== V2StoreErrorCode.NOT_FOUND)
        return { ok: false, error: found };
      return this.#make(names, 'set', request, request.val);
    }
    return this.#make(names, 'set', request, isRefresh ? found.value : request.val);
  }

  #create(request: V2Request, isInOrder: boolean): V2Outcome {
    const names = splitPath(request.path);
    if (isInOrder) names.push(String(this.#index + 1).padStart(DIGITS, '0'));
    return this.#make(names, 'create', request, request.val);
  }

  #make(
    names: readonly string[],
    action: 'set' | 'create',
    { dir, expiration, time, refresh }: V2Request,
    value: string,
  ): V2Outcome {
    const name = names.at(-1);
    if (name === undefined) return ROOT_IS_READ_ONLY;
    const index = this.#index + 1;
    const parent = this.tree.parentOf(names, index);
    if (parent instanceof V2StoreError) return { ok: false, error: parent };
    const path = joinPath(names);
    const before = parent.children?.get(name);
    if (before !== undefined) {
      if (action === 'create') return failed(V2StoreErrorCode.EXISTS, path);
      if (before.isDir) return failed(V2StoreErrorCode.NOT_FILE, path);
    }
    const previous = before === undefined ? null : nodeFields(before, path);
    const node = new V2Node(name, parent, dir ? null : value, index);
    this.tree.add(node, path, expiration < EARLIEST_NS ? 0n : expiration);
    const isRefresh = action === 'set' && refresh === true;
    const change = { action, node: nodeFields(node, path), previous, isRefresh, removed: null };
    return this.#emit(change, time);
  }

  #update(action: 'update' | 'compareAndSwap', request: V2Request): V2Outcome {
    const names = splitPath(request.path);
    if (names.length === 0) return ROOT_IS_READ_ONLY;
    const node = this.tree.find(names);
    if (node instanceof V2StoreError) return { ok: false, error: node };
    const path = joinPath(names);
    if (action === 'compareAndSwap') {
      const error = checkCompare(node, path, request);
      if (error !== null) return { ok: false, error };
    } else if (node.isDir && request.val !== '') return failed(V2StoreErrorCode.NOT_FILE, path);
    return this.#write(action, node, path, request);
  }

  /** Updates a node's value and expiry. For a directory, only the event gets the new index. */
  #write(
    action: 'update' | 'compareAndSwap',
    node: V2Node,
    path: string,
    { val, refresh, expiration, time }: V2Request,
  ): V2Outcome {
    const isRefresh = refresh === true;
    const previous = nodeFields(node, path);
    const index = this.#index + 1;
    let now = node;
    if (node.isDir) {
      this.tree.touch(path);
      this.tree.setExpiry(node, expiration);
    } else {
      const value = isRefresh ? node.value : val;
      now = new V2Node(node.name, node.parent, value, node.created, index);
      this.tree.add(now, path, expiration);
    }
    const facts = { ...nodeFields(now, path), modified: index };
    return this.#emit({ action, node: facts, previous, isRefresh, removed: null }, time);
  }

  #delete(action: 'delete' | 'compareAndDelete', request: V2Request): V2Outcome {
    const { dir, recursive, time } = request;
    const names = splitPath(request.path);
    if (names.length === 0 && action === 'delete') return ROOT_IS_READ_ONLY;
    const node = this.tree.find(names);
    if (node instanceof V2StoreError) return { ok: false, error: node };
    const path = joinPath(names);
    if (action === 'compareAndDelete') {
      const error = checkCompare(node, path, request);
      if (error !== null) return { ok: false, error };
    } else if (node.children !== null && !recursive) {
      if (!dir) return failed(V2StoreErrorCode.NOT_FILE, path);
      if (node.children.size > 0) return failed(V2StoreErrorCode.NOT_EMPTY, path);
    }
    return this.#remove(node, path, action, time);
  }

  #remove(
    node: V2Node,
    path: string,
    action: 'delete' | 'compareAndDelete' | 'expire',
    nowNs: bigint,
  ): V2Outcome {
    const previous = nodeFields(node, path);
    this.tree.remove(node, path);
    const gone = { ...previous, value: null, expires: 0n, modified: this.#index + 1 };
    return this.#emit({ action, node: gone, previous, isRefresh: false, removed: node }, nowNs);
  }

  #emit({ action, node, previous, isRefresh, removed }: Change, nowNs: bigint): V2Outcome {
    const event: V2Event = {
      index: ++this.#index,
      path: node.path,
      json: encodeEvent(action, node, previous, nowNs, this.#quoter),
      isRefresh,
      isDirGone: removed?.isDir ?? false,
    };
    // The event is copied into its row, and its path into the row of the node.
    announcePart(event.json.length);
    this.window.add(event);
    this.waits.notify(event, event.isDirGone ? removed : null);
    const isCreated = action === 'create' || (action === 'set' && previous === null);
    return { ok: true, event, isCreated };
  }

  #count(what: Counted, outcome: V2Outcome): V2Outcome {
    this.#quoter.clear();
    this.#isChanged = true;
    this.#counts[`${what}${outcome.ok ? 'Success' : 'Fail'}`]++;
    return outcome;
  }
}

const ROOT_IS_READ_ONLY = failed(V2StoreErrorCode.READ_ONLY, '/');

function failed(code: number, cause: string): V2Outcome {
  return { ok: false, error: new V2StoreError(code, cause) };
}

/** Checks `prevValue` and `prevIndex`. If both are set, both must match. */
function checkCompare(
  node: V2Node,
  path: string,
  { prevValue, prevIndex }: V2Request,
): V2StoreError | null {
  if (node.isDir) return new V2StoreError(V2StoreErrorCode.NOT_FILE, path);
  const mismatches: string[] = [];
  if (prevValue !== '' && prevValue !== node.value)
    mismatches.push(`[${prevValue} != ${node.value}]`);
  if (prevIndex !== 0 && prevIndex !== node.modified) {
    mismatches.push(`[${prevIndex} != ${node.modified}]`);
  }
  return mismatches.length === 0
    ? null
    : new V2StoreError(V2StoreErrorCode.COMPARE_FAILED, mismatches.join(' '));
}
