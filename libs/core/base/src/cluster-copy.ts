/**
 * Distinguishes a cluster from a copy of it (ADR 34). A copy must not use its original's backups,
 * discovery token or change feed, and all three apply this rule.
 *
 * IDs cannot decide it: a copy keeps them, and a restore changes them. Two clusters cannot run at one
 * address, so a cluster is the original if it has one of the original's peer URLs, or one of its members
 * under the same name.
 */
import { hexId } from './units.js';

export interface OwnerMember {
  /** A string is hexadecimal. */
  readonly id: bigint | string;
  readonly name: string;
  readonly peerURLs: readonly string[];
}

/** Describes a cluster as the owner of an external resource. A single peer URL is also a valid record. */
export function ownerRecord(members: readonly OwnerMember[]): string {
  return members.flatMap(identifiers).sort().join('\n');
}

export function isCopyOf(members: readonly OwnerMember[], record: string): boolean {
  const known = new Set(record.split('\n').map((line) => line.trim()));
  return !members.flatMap(identifiers).some((identifier) => known.has(identifier));
}

function identifiers({ id, name, peerURLs }: OwnerMember): string[] {
  return [...peerURLs, `${typeof id === 'string' ? id : hexId(id)}=${name}`];
}
