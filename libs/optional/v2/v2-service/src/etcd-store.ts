/**
 * Imports etcd's v2 keys from the JSON store in a `*.snap` file and the WAL requests after it.
 *
 * etcd stores keys under `/1` and members under `/0`. Members are not imported, but their changes
 * still advance the index, so that all indexes are preserved.
 */
import { encodeUtf8, jsonText } from '@conclave/base';
import { V2Counts, type V2Request } from '@conclave/wire';
import { V2Node } from './node.js';
import { V2Store } from './store.js';
import { parseTime } from './time-text.js';

const KEYS = '/1';
const INT64_MAX = 2n ** 63n - 1n;

interface SavedNode {
  readonly CreatedIndex: number;
  readonly ModifiedIndex: number;
  readonly ExpireTime: string;
  readonly Value: string;
  readonly Children: Readonly<Record<string, SavedNode>> | null;
}

interface SavedEventNode {
  readonly key?: string;
  readonly dir?: boolean;
  readonly modifiedIndex: number;
}

interface SavedEvent {
  readonly action: string;
  readonly node: SavedEventNode;
  readonly prevNode?: SavedEventNode;
  readonly refresh?: boolean;
}

interface SavedStore {
  readonly Root: SavedNode;
  readonly CurrentIndex: number;
  readonly WatcherHub: {
    readonly EventHistory: {
      readonly StartIndex: number;
      readonly Queue: { readonly Events: readonly (SavedEvent | null)[] };
    };
  };
  readonly Stats: Readonly<Record<string, number>>;
}

/** Returns the store with its keys, indexes and window, or an error message. */
export function readEtcdStore(json: string): V2Store | string {
  const store = new V2Store();
  try {
    fill(store, JSON.parse(json) as SavedStore);
  } catch (error) {
    // A TypeError here can only come from JSON that lacks the expected fields.
    if (error instanceof SyntaxError || error instanceof TypeError) {
      return `not a valid etcd v2 store: ${error.message}`;
    }
    throw error;
  }
  return store;
}

/** Applies a request from etcd's WAL, including SYNC. */
export function applyEtcdRequest(store: V2Store, request: V2Request): void {
  const { method, path, time } = request;
  if (method === 'SYNC') {
    while (store.expire(time) > 0);
  } else if (path === KEYS || path.startsWith(`${KEYS}/`)) {
    store.change({ ...request, path: withoutKeys(path) });
  } else if (method === 'PUT') store.skipTo(store.index + 1);
}

function fill(store: V2Store, { Root, CurrentIndex, WatcherHub, Stats }: SavedStore): void {
  const { StartIndex, Queue } = WatcherHub.EventHistory;
  const counts = V2Counts.create();
  for (const name of Object.keys(counts) as (keyof V2Counts)[]) counts[name] = Stats[name] ?? 0;
  store.restoreHead(CurrentIndex, Math.max(1, StartIndex), counts);
  const stack: [SavedNode, V2Node, string][] = [];
  const keys = Root.Children?.[KEYS.slice(1)];
  if (keys !== undefined) stack.push([keys, store.tree.root, '']);
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const [saved, parent, above] = next;
    for (const [name, child] of Object.entries(saved.Children ?? {})) {
      const path = `${above}/${name}`;
      const value = child.Children === null ? child.Value : null;
      const node = new V2Node(name, parent, value, child.CreatedIndex, child.ModifiedIndex);
      store.tree.add(node, path, expiryOf(child.ExpireTime));
      stack.push([child, node, path]);
    }
  }
  const events = Queue.Events.filter((event) => event !== null);
  events.sort((a, b) => a.node.modifiedIndex - b.node.modifiedIndex);
  for (const event of events) addEvent(store, event);
  store.restored();
}

function addEvent(store: V2Store, { action, node, prevNode, refresh }: SavedEvent): void {
  const { key = '', modifiedIndex: index } = node;
  if (!key.startsWith(`${KEYS}/`)) return;
  const isGone = action === 'delete' || action === 'expire';
  const before = prevNode === undefined ? {} : { prevNode: named(prevNode) };
  store.window.add({
    index,
    path: withoutKeys(key),
    json: encodeUtf8(jsonText({ action, node: named(node), ...before })),
    isRefresh: refresh === true,
    isDirGone: isGone && prevNode?.dir === true,
  });
}

function named(node: SavedEventNode): SavedEventNode {
  return node.key === undefined ? node : { ...node, key: withoutKeys(node.key) };
}

function withoutKeys(path: string): string {
  return path.startsWith(KEYS) ? path.slice(KEYS.length) : path;
}

/** Go's zero time is outside the int64 range and means no expiry. */
function expiryOf(text: string): bigint {
  const time = parseTime(text) ?? 0n;
  return time < -INT64_MAX || time > INT64_MAX ? 0n : time;
}
