/** Converts registry records to the nodes and events of etcd's v2 keys API. */
import type { MemberRecord, TokenRecord } from '../registry/registry-store.js';

const REGISTRY = '/_etcd/registry';

export interface V2Node {
  readonly key: string;
  readonly value?: string;
  readonly dir?: true;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex: number;
  readonly createdIndex: number;
}

export interface V2Event {
  readonly action: 'get' | 'set' | 'create' | 'update' | 'compareAndSwap' | 'delete';
  readonly node: V2Node;
  readonly prevNode?: V2Node;
}

export function tokenPath(token: string): string {
  return `${REGISTRY}/${token}`;
}

export function memberPath(token: string, id: string): string {
  return `${REGISTRY}/${token}/${id}`;
}

export function sizePath(token: string): string {
  return `${REGISTRY}/${token}/_config/size`;
}

export function publicationPath(token: string): string {
  return `${REGISTRY}/${token}/_config/cluster`;
}

export function publicationNode({ token, publication }: TokenRecord): V2Node | null {
  return publication && { key: publicationPath(token), ...publication };
}

export function memberNode(token: string, member: MemberRecord): V2Node {
  const { value, createdIndex, modifiedIndex } = member;
  return { key: memberPath(token, member.id), value, modifiedIndex, createdIndex };
}

/** Returns the token's directory. Like every name that starts with `_`, `_config` is hidden. */
export function tokenNode(record: TokenRecord): V2Node {
  const nodes = record.members.map((member) => memberNode(record.token, member));
  return {
    key: tokenPath(record.token),
    dir: true,
    ...(nodes.length > 0 ? { nodes } : {}),
    modifiedIndex: record.sizeIndex,
    createdIndex: record.sizeIndex,
  };
}

export function sizeNode(record: TokenRecord): V2Node {
  const value = String(record.size);
  const index = record.sizeIndex;
  return { key: sizePath(record.token), value, modifiedIndex: index, createdIndex: index };
}

export function fixedNode(record: TokenRecord): V2Node {
  return { ...sizeNode(record), key: `${tokenPath(record.token)}/_config/fixed`, value: 'true' };
}

/** Returns the first event for these members at or after index `from`, or null. */
export function earliest(
  token: string,
  members: readonly MemberRecord[],
  from: number,
): V2Event | null {
  let first: MemberRecord | null = null;
  for (const member of members) {
    if (member.modifiedIndex < from) continue;
    if (first === null || member.modifiedIndex < first.modifiedIndex) first = member;
  }
  if (first === null) return null;
  const action = first.createdIndex === first.modifiedIndex ? 'create' : 'update';
  return { action, node: memberNode(token, first) };
}
