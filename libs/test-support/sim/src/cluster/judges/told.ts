/**
 * A member that has seen a request take effect does not tell its client that nobody knows. Judged where
 * the effect can be told from all others: puts of values that are there once, and removals of members.
 */
import { toByteString } from '@conclave/base';
import { MemberRemoveRequest, PutRequest } from '@conclave/wire';
import { Method } from '../requests.js';
import type { Commit, Finding, Operation } from './history.js';

/** When a process of a member had applied something; null: it had not. */
export interface Effects {
  revisionAt(door: string, revision: number): number | null;
  removalAt(door: string, id: bigint): number | null;
}

export function judgeTold(
  operations: readonly Operation[],
  commits: readonly Commit[],
  effects: Effects,
): Finding[] {
  const revisions = new Map<string, number>();
  for (const { revision, events } of commits) {
    for (const { key, kv } of events) revisions.set(`${key} ${toByteString(kv.value)}`, revision);
  }
  const removals = new Map<bigint, number>();
  for (const { method, request } of operations) {
    if (method !== Method.MEMBER_REMOVE) continue;
    const { ID } = MemberRemoveRequest.decode(request);
    removals.set(ID, (removals.get(ID) ?? 0) + 1);
  }
  const doneAt = ({ door = '', method, request }: Operation): number | null => {
    if (method === Method.MEMBER_REMOVE) {
      const { ID } = MemberRemoveRequest.decode(request);
      // Asked twice, nobody can tell whose effect it is.
      return removals.get(ID) === 1 ? effects.removalAt(door, ID) : null;
    }
    if (method !== Method.PUT) return null;
    const { key, value } = PutRequest.decode(request);
    const revision = revisions.get(`${toByteString(key)} ${toByteString(value)}`);
    return revision === undefined ? null : effects.revisionAt(door, revision);
  };
  const findings: Finding[] = [];
  for (const operation of operations) {
    const { outcome, toldAt = null, door, id } = operation;
    if (outcome.type !== 'unknown' || toldAt === null) continue;
    const done = doneAt(operation);
    if (done === null || done >= toldAt) continue;
    const text = `operation ${id} was done at ${door}, which then said "${outcome.message}"`;
    findings.push({ rule: 'C8', text });
  }
  return findings;
}

/** The record that `judgeTold` reads, filled while a run lasts. */
export class EffectLog implements Effects {
  readonly #revisions = new Map<string, Map<number, number>>();
  readonly #removals = new Map<string, number>();

  revision(door: string, revision: number, stamp: number): void {
    const seen = this.#revisions.get(door) ?? new Map<number, number>();
    this.#revisions.set(door, seen);
    if (!seen.has(revision)) seen.set(revision, stamp);
  }

  removal(door: string, id: bigint, stamp: number): void {
    const key = `${door} ${id}`;
    if (!this.#removals.has(key)) this.#removals.set(key, stamp);
  }

  revisionAt(door: string, revision: number): number | null {
    return this.#revisions.get(door)?.get(revision) ?? null;
  }

  removalAt(door: string, id: bigint): number | null {
    return this.#removals.get(`${door} ${id}`) ?? null;
  }
}
