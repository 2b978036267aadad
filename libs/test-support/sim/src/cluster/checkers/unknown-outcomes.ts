/**
 * Checks that a member that has applied a request does not report its outcome as unknown (C8). Only
 * requests with an identifiable effect are checked: puts of unique values, and member removals.
 */
import { toByteString } from '@conclave/base';
import { MemberRemoveRequest, PutRequest } from '@conclave/wire';
import { Method } from '../workload/requests.js';
import type { Commit, Finding, Operation } from './history.js';

/** Returns the stamp at which a member process applied a change, or null if it did not. */
export interface Effects {
  revisionAt(serverProcess: string, revision: number): number | null;
  removalAt(serverProcess: string, id: bigint): number | null;
}

export function checkUnknownOutcomes(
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
  const doneAt = ({ serverProcess = '', method, request }: Operation): number | null => {
    if (method === Method.MEMBER_REMOVE) {
      const { ID } = MemberRemoveRequest.decode(request);
      // If the removal was requested twice, the effect cannot be attributed to either request.
      return removals.get(ID) === 1 ? effects.removalAt(serverProcess, ID) : null;
    }
    if (method !== Method.PUT) return null;
    const { key, value } = PutRequest.decode(request);
    const revision = revisions.get(`${toByteString(key)} ${toByteString(value)}`);
    return revision === undefined ? null : effects.revisionAt(serverProcess, revision);
  };
  const findings: Finding[] = [];
  for (const operation of operations) {
    const { outcome, reportedAt = null, serverProcess, id } = operation;
    if (outcome.type !== 'unknown' || reportedAt === null) continue;
    const done = doneAt(operation);
    if (done === null || done >= reportedAt) continue;
    const text = `operation ${id} completed at ${serverProcess}, which then returned "${outcome.message}"`;
    findings.push({ rule: 'C8', text });
  }
  return findings;
}

/** Records the effects that `checkUnknownOutcomes` reads. */
export class EffectLog implements Effects {
  readonly #revisions = new Map<string, Map<number, number>>();
  readonly #removals = new Map<string, number>();

  revision(serverProcess: string, revision: number, stamp: number): void {
    const seen = this.#revisions.get(serverProcess) ?? new Map<number, number>();
    this.#revisions.set(serverProcess, seen);
    if (!seen.has(revision)) seen.set(revision, stamp);
  }

  removal(serverProcess: string, id: bigint, stamp: number): void {
    const key = `${serverProcess} ${id}`;
    if (!this.#removals.has(key)) this.#removals.set(key, stamp);
  }

  revisionAt(serverProcess: string, revision: number): number | null {
    return this.#revisions.get(serverProcess)?.get(revision) ?? null;
  }

  removalAt(serverProcess: string, id: bigint): number | null {
    return this.#removals.get(`${serverProcess} ${id}`) ?? null;
  }
}
