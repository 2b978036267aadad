/** Encodes nodes and events as JSON, with the same fields and order as etcd. */
import { concatBytes, encodeUtf8, quoteText, textSlices } from '@conclave/base';
import type { V2Node } from './node.js';
import { timeText } from './time-text.js';
import { ValueQuoter } from './value-quoter.js';

const NS_PER_S = 1_000_000_000n;
/** A longer value is quoted in slices, because quoting makes several copies of up to 12 times its size. */
const SHORT_VALUE_LENGTH_MAX = 32_768;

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
export function encodeEvent(
  action: Action,
  node: NodeFields,
  previous: NodeFields | null,
  nowNs: bigint,
  quoter = new ValueQuoter(),
): Uint8Array {
  const parts: Uint8Array[] = [];
  let text = `{"action":"${action}","node":`;
  const write = (fields: NodeFields): void => {
    if (!hasLongValue(fields)) {
      text += nodeHead(fields, nowNs) + nodeTail(fields);
      return;
    }
    parts.push(encodeUtf8(text + beforeValue(fields)));
    for (const part of quoter.quote(fields.value ?? '')) parts.push(part);
    text = afterValue(fields, nowNs);
  };
  write(node);
  if (previous !== null) {
    text += ',"prevNode":';
    write(previous);
  }
  const end = encodeUtf8(`${text}}`);
  return parts.length === 0 ? end : concatBytes([...parts, end]);
}

function beforeValue({ path }: NodeFields): string {
  return `{"key":${quoteText(path)},"value":"`;
}

function afterValue(node: NodeFields, nowNs: bigint): string {
  return `"${expiryText(node.expires, nowNs)}${nodeTail(node)}`;
}

export function hasLongValue({ value }: Pick<NodeFields, 'value'>): boolean {
  return value !== null && value.length > SHORT_VALUE_LENGTH_MAX;
}

/** Yields the same text for a key as `nodeHead` and `nodeTail`. */
export function* keySlices(node: NodeFields, nowNs: bigint): Generator<string, void, void> {
  yield beforeValue(node);
  for (const slice of textSlices(node.value ?? '')) yield quoteText(slice).slice(1, -1);
  yield afterValue(node, nowNs);
}

/** Encodes the fields before the children. There is always at least `key` or `dir`. */
export function nodeHead({ path, isDir, value, expires }: NodeFields, nowNs: bigint): string {
  let text = path === '' ? '{' : `{"key":${quoteText(path)}`;
  if (value !== null) text += `,"value":${quoteText(value)}`;
  if (isDir) text += path === '' ? '"dir":true' : ',"dir":true';
  return text + expiryText(expires, nowNs);
}

function expiryText(expires: bigint, nowNs: bigint): string {
  if (expires === 0n) return '';
  const left = nowNs === 0n ? 0n : secondsLeft(expires - nowNs);
  return `,"expiration":"${timeText(expires)}"${left === 0n ? '' : `,"ttl":${left}`}`;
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
