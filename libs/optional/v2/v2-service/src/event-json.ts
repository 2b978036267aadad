/** Encodes nodes and events as JSON, with the same fields and order as etcd. */
import {
  allocateBytes,
  encodeUtf8,
  quoteText,
  textSlices,
  utf8Length,
  writeUtf8,
} from '@conclave/base';
import type { V2Node } from './node.js';
import { timeText } from './time-text.js';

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
): Uint8Array {
  const event = { action, node, previous, nowNs };
  if (!hasLongValue(node) && (previous === null || !hasLongValue(previous))) {
    let text = '';
    writeEvent(event, (slice) => (text += slice));
    return encodeUtf8(text);
  }
  let length = 0;
  writeEvent(event, (slice) => (length += utf8Length(slice)));
  const bytes = allocateBytes(length);
  let at = 0;
  writeEvent(event, (slice) => (at = writeUtf8(slice, bytes, at)));
  return bytes;
}

interface EventFields {
  readonly action: Action;
  readonly node: NodeFields;
  readonly previous: NodeFields | null;
  readonly nowNs: bigint;
}

function writeEvent(
  { action, node, previous, nowNs }: EventFields,
  write: (slice: string) => unknown,
): void {
  write(`{"action":"${action}","node":`);
  writeNode(node, nowNs, write);
  if (previous !== null) {
    write(',"prevNode":');
    writeNode(previous, nowNs, write);
  }
  write('}');
}

function writeNode(node: NodeFields, nowNs: bigint, write: (slice: string) => unknown): void {
  if (hasLongValue(node)) for (const slice of keySlices(node, nowNs)) write(slice);
  else write(nodeHead(node, nowNs) + nodeTail(node));
}

export function hasLongValue({ value }: NodeFields): boolean {
  return value !== null && value.length > SHORT_VALUE_LENGTH_MAX;
}

/** Yields the same text for a key as `nodeHead` and `nodeTail`. */
export function* keySlices(node: NodeFields, nowNs: bigint): Generator<string, void, void> {
  yield `{"key":${quoteText(node.path)},"value":"`;
  for (const slice of textSlices(node.value ?? '')) yield quoteText(slice).slice(1, -1);
  yield `"${expiryText(node.expires, nowNs)}${nodeTail(node)}`;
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
