/** The entrance for whole Calls: which of them are answered directly, and by what. */
import { type RequestHeaders, type UnaryHandler, isPlainMetadata } from '@conclave/base';
import { KvService, METHOD_ROWS_BY_PATH } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { sessionIdOf } from '../session-metadata.js';
import { DirectRanges } from './ranges.js';
import { DELETE_RANGE, DirectWrites, PUT, TXN, type WriteKind } from './writes.js';

const WRITES: ReadonlyMap<string, WriteKind> = new Map([
  [KvService.put.path, PUT],
  [KvService.deleteRange.path, DELETE_RANGE],
  [KvService.txn.path, TXN],
]);

/** Null: calls under this head are opened. */
export function entranceOf(api: ApiContext, head: RequestHeaders): UnaryHandler | null {
  const { method, metadata } = head;
  const row = METHOD_ROWS_BY_PATH.get(method);
  if (row === undefined || !isPlainMetadata(metadata)) return null;
  const shared = { api, head, row };
  if (method === KvService.range.path) return new DirectRanges(shared);
  const kind = WRITES.get(method);
  const session = sessionIdOf(metadata);
  if (kind === undefined || session === null) return null;
  return new DirectWrites(shared, kind, session);
}
