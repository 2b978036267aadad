/**
 * Persists the v2 store: one row per node, one per retained event, and a head row with the index and
 * counters. A store that has never changed has no rows.
 */
import { type EngineOp, type EngineRow, compareBytes, decodeUtf8 } from '@conclave/base';
import { type V2Event, V2StoreError } from './types.js';
import { V2Node } from './node.js';
import type { V2Store } from './store.js';
import { V2Counts, V2EventRow, V2HeadRow, V2NodeRow } from '@conclave/wire';
import { RowKind, V2_HEAD_KEY, keyId, nameKey, numberKey } from '@conclave/statemachine';

/** Appends the changes since the last call to `ops`. */
export function takeV2Ops(store: V2Store, ops: EngineOp[]): void {
  const changes = store.takeChanges();
  if (changes === null) return;
  const { tree, window } = changes;
  // The descendants of '/a' are in ['/a/', '/a0'), because '0' follows '/'.
  for (const path of tree.cleared) {
    const lo = nameKey(RowKind.V2_NODE, `${path}/`);
    ops.push({ type: 'delete-range', lo, hi: nameKey(RowKind.V2_NODE, `${path}0`) });
  }
  for (const path of tree.written) {
    const node = store.tree.find(path.split('/').slice(1));
    if (node instanceof V2StoreError)
      ops.push({ type: 'delete', key: nameKey(RowKind.V2_NODE, path) });
    else ops.push({ type: 'put', ...nodeRow(node, path) });
  }
  if (window.clearedTo > 0) {
    const hi = numberKey(RowKind.V2_EVENT, window.clearedTo);
    ops.push({ type: 'delete-range', lo: numberKey(RowKind.V2_EVENT, 0), hi });
  }
  for (const event of window.added) ops.push({ type: 'put', ...eventRow(event) });
  ops.push({ type: 'put', ...headRow(store) });
}

/** Returns all rows, sorted by key within each kind. */
export function v2Rows(store: V2Store): EngineRow[] {
  if (store.isNew) return [];
  const nodes: EngineRow[] = [];
  store.tree.forEach((node, path) => void nodes.push(nodeRow(node, path)));
  nodes.sort((a, b) => compareBytes(a.key, b.key));
  return [headRow(store), ...nodes, ...Array.from(store.window.events, eventRow)];
}

/** Restores the index and counters. Returns an error message, or null. Throws DecodeError. */
export function restoreV2Head(row: EngineRow, store: V2Store): string | null {
  const { index, historyStart, counts } = V2HeadRow.decode(row.value);
  if (row.key.length !== 1 || historyStart === 0) return 'state: invalid v2 key row';
  store.restoreHead(index, historyStart, counts ?? V2Counts.create());
  return null;
}

/** Restores a node. Its parent must have been restored. Throws DecodeError. */
export function restoreV2Node({ key, value }: EngineRow, store: V2Store): string | null {
  const path = decodeUtf8(key, 1);
  const row = V2NodeRow.decode(value);
  const names = path.split('/').slice(1);
  const name = names.pop();
  const parent = store.tree.find(names);
  if (name === undefined || parent instanceof V2StoreError || !parent.isDir) {
    return `state: v2 key has no parent directory: ${path}`;
  }
  const { createdIndex, modifiedIndex, expiration } = row;
  const text = row.dir ? null : row.value;
  const node = new V2Node(name, parent, text, createdIndex, modifiedIndex);
  store.tree.add(node, path, expiration);
  return null;
}

/** Restores an event. Call it in index order. Throws DecodeError. */
export function restoreV2Event({ key, value }: EngineRow, store: V2Store): string | null {
  const { path, json, refresh, dirGone } = V2EventRow.decode(value);
  const index = keyId(key, 0, 1);
  if (index === null) return 'state: invalid v2 event row';
  store.window.add({
    index: Number(index),
    path,
    json: json.slice(),
    isRefresh: refresh,
    isDirGone: dirGone,
  });
  return null;
}

function headRow({ index, window, counts }: V2Store): EngineRow {
  const value = V2HeadRow.encode({ index, historyStart: window.start, counts });
  return { key: V2_HEAD_KEY, value };
}

function nodeRow(node: V2Node, path: string): EngineRow {
  const value = V2NodeRow.encode({
    dir: node.isDir,
    value: node.value,
    expiration: node.expires,
    createdIndex: node.created,
    modifiedIndex: node.modified,
  });
  return { key: nameKey(RowKind.V2_NODE, path), value };
}

function eventRow({ index, path, json, isRefresh, isDirGone }: V2Event): EngineRow {
  const value = V2EventRow.encode({ path, json, refresh: isRefresh, dirGone: isDirGone });
  return { key: numberKey(RowKind.V2_EVENT, index), value };
}
