/** Encodes nodes and events as JSON, with the same fields and order as etcd. */
import { quoteText } from '@conclave/base';
import type { V2Node } from './node.js';
import { timeText } from './time-text.js';

const NS_PER_S = 1_000_000_000n;

export type Action =
  | 'get'
  | 'set'
  | 'create'
  | 'update'
  | 'delete'
  | 'compareAndSwap'
  | 'compareAndDelete'
  | 'expire';

export interface NodeFields {
  /** Empty for the root. */
  readonly path: string;
  readonly isDir: boolean;
  /** Omitted from the JSON if null. */
  readonly value: string | null;
  readonly expires: bigint;
  readonly created: number;
  readonly modified: number;
}

/** Returns a node's own fields, without its children. */
export function nodeFields(node: V2Node, path: string): NodeFields {
  const { isDir, expires, created, modified } = node;
  return { path, isDir, value: isDir ? null : node.value, expires, created, modified };
}

/** TTLs are relative to `nowNs`, and are omitted if it is 0. */
export function eventText(
  action: Action,
  node: NodeFields,
  previous: NodeFields | null,
  nowNs: bigint,
): string {
  const before = previous === null ? '' : `,"prevNode":${nodeText(previous, nowNs)}`;
  return `{"action":"${action}","node":${nodeText(node, nowNs)}${before}}`;
}

function nodeText(node: NodeFields, nowNs: bigint): string {
  return nodeHead(node, nowNs) + nodeTail(node);
}

/** Encodes the fields before the children. There is always at least `key` or `dir`. */
export function nodeHead({ path, isDir, value, expires }: NodeFields, nowNs: bigint): string {
  let text = path === '' ? '' : `"key":${quoteText(path)},`;
  if (value !== null) text += `"value":${quoteText(value)},`;
  if (isDir) text += '"dir":true,';
  if (expires !== 0n) {
    text += `"expiration":"${timeText(expires)}",`;
    const left = nowNs === 0n ? 0n : secondsLeft(expires - nowNs);
    if (left !== 0n) text += `"ttl":${left},`;
  }
  return `{${text.slice(0, -1)}`;
}

/** Encodes the fields after the children. */
export function nodeTail({ created, modified }: NodeFields): string {
  let text = '';
  if (modified !== 0) text += `,"modifiedIndex":${modified}`;
  if (created !== 0) text += `,"createdIndex":${created}`;
  return `${text}}`;
}

/** Rounds up. The result is 0 for a node that expired less than a second ago. */
function secondsLeft(ns: bigint): bigint {
  return ns > 0n ? (ns + NS_PER_S - 1n) / NS_PER_S : ns / NS_PER_S;
}
