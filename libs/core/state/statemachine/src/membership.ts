/**
 * The cluster's members, and the removed IDs, which are never reused.
 *
 * A change is validated as a whole at apply time, with etcd's order of checks. A rejected change
 * has no effect.
 *
 * A voter is removed in two steps, so that it stays available while its vote is counted. A joint
 * change demotes it, and its ID is removed after the joint configuration ends. In between it is
 * leaving: it is still a Raft peer, but clients do not see it as a member.
 *
 * Invariants: an ID is at most one of member, leaving and removed. Peer URLs are unique among
 * members. A cluster that has had a voter always has one.
 */
import { EMPTY_BYTES, type EngineOp, type EngineRow, assert } from '@conclave/base';
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type MemberChange,
  MemberRow,
  type MembershipMember,
} from '@conclave/wire';
import { keyId, memberKey, removedKey } from './persistence/rows.js';
import type { ApplyErrorCode, MemberRecord } from './types.js';

type Draft = {
  readonly members: Map<bigint, MemberRecord>;
  readonly leaving: Map<bigint, MemberRecord>;
  readonly removed: Set<bigint>;
};

export class Membership {
  #members = new Map<bigint, MemberRecord>();
  #leaving = new Map<bigint, MemberRecord>();
  readonly #removed = new Set<bigint>();
  #sorted: readonly MemberRecord[] | null = null;
  /** IDs whose rows have changed since the last batch. */
  readonly #dirty = new Set<bigint>();

  /** Sorted by ID. The same array is returned until the membership changes. */
  get members(): readonly MemberRecord[] {
    this.#sorted ??= [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    return this.#sorted;
  }

  /** The leaving members, sorted by ID. */
  get leaving(): readonly MemberRecord[] {
    return [...this.#leaving.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  get(id: bigint): MemberRecord | null {
    return this.#members.get(id) ?? null;
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** Validates and applies a configuration change. Returns null on success. */
  change(change: ConfChange, context: MemberChange): ApplyErrorCode | null {
    const { transition } = change;
    if (transition === ConfChangeTransition.SOLE) return this.#keepOnly(change.changes[0]?.id);
    const draft: Draft = {
      members: new Map(this.#members),
      leaving: new Map(this.#leaving),
      removed: new Set(),
    };
    const hadVoters = countVoters(draft) > 0;
    for (const { type, id } of change.changes) {
      if (this.#removed.has(id) || draft.removed.has(id)) return 'member-not-found';
      const joining = context.members.find((member) => member.ID === id);
      const isLearner = type === ConfChangeType.ADD_LEARNER;
      let error: ApplyErrorCode | null;
      if (type === ConfChangeType.REMOVE) error = remove(draft, id);
      else if (draft.leaving.has(id)) error = 'member-not-found';
      else if (context.leaving) error = leave(draft, id);
      else if (joining === undefined) error = changeRole(draft, id, isLearner, context.learnersMax);
      else error = add(draft, joining, isLearner, context.learnersMax);
      if (error !== null) return error;
    }
    if (hadVoters && countVoters(draft) === 0) return 'not-enough-started';
    this.#take(draft);
    return null;
  }

  /** Replaces a member's peer URLs without changing its role. */
  updatePeerUrls(id: bigint, peerURLs: readonly string[]): ApplyErrorCode | null {
    const member = this.#members.get(id);
    if (member === undefined) return 'member-not-found';
    if (urlsInUse(this.#members, peerURLs, id)) return 'peer-urls-exist';
    this.#put({ ...member, peerURLs: [...peerURLs] });
    return null;
  }

  /**
   * Records a member's name, client URLs, incarnation and supported feature number, which may be
   * lower than before. A different incarnation is rejected.
   */
  publish(
    id: bigint,
    name: string,
    clientURLs: readonly string[],
    incarnation: bigint,
    feature: number,
    wantsStandby = false,
  ): ApplyErrorCode | null {
    const member = this.#members.get(id);
    if (member === undefined) return 'member-not-found';
    const known = member.incarnation;
    if (known !== 0n && incarnation !== 0n && known !== incarnation) return 'member-exists';
    const published = incarnation === 0n ? known : incarnation;
    const isStandby = (wantsStandby && member.isLearner) || undefined;
    const attributes = { name, clientURLs: [...clientURLs], incarnation: published, feature };
    this.#put({ ...member, ...attributes, isStandby });
    return null;
  }

  /** Returns an error message, or null. Throws DecodeError. */
  restoreMember(row: EngineRow): string | null {
    const id = keyId(row.key, 0, 1);
    const { member, incarnation, leaving, feature, standby } = MemberRow.decode(row.value);
    if (id === null || member === null || member.ID !== id) return 'state: invalid member row';
    const target = leaving ? this.#leaving : this.#members;
    target.set(id, {
      ...recordOf(member, false),
      incarnation,
      feature,
      isStandby: standby || undefined,
    });
    this.#sorted = null;
    return null;
  }

  restoreRemoved(row: EngineRow): string | null {
    const id = keyId(row.key, 0, 1);
    if (id === null) return 'state: invalid removed-member row';
    this.#removed.add(id);
    return null;
  }

  reset(): void {
    this.#members.clear();
    this.#leaving.clear();
    this.#removed.clear();
    this.#dirty.clear();
    this.#sorted = null;
  }

  /** Appends the changes since the last call to `ops`. */
  takeOps(ops: EngineOp[]): void {
    for (const id of this.#dirty) {
      const member = this.#members.get(id);
      const leaving = this.#leaving.get(id);
      const row = member ?? leaving;
      if (row !== undefined) {
        const value = encodeMember(row, leaving !== undefined);
        ops.push({ type: 'put', key: memberKey(id), value });
        continue;
      }
      ops.push({ type: 'delete', key: memberKey(id) });
      ops.push({ type: 'put', key: removedKey(id), value: EMPTY_BYTES });
    }
    this.#dirty.clear();
  }

  /** Returns all rows, sorted by kind and ID. */
  rows(): EngineRow[] {
    const records = [...this.members, ...this.leaving].sort((a, b) => (a.id < b.id ? -1 : 1));
    const members = records.map((m) => ({
      key: memberKey(m.id),
      value: encodeMember(m, this.#leaving.has(m.id)),
    }));
    const removed = [...this.#removed].sort((a, b) => (a < b ? -1 : 1));
    return members.concat(removed.map((id) => ({ key: removedKey(id), value: EMPTY_BYTES })));
  }

  /** Makes `id` the only voter, even if it was a learner, and removes all other members. */
  #keepOnly(id: bigint | undefined): ApplyErrorCode | null {
    const survivor = id === undefined ? undefined : this.#members.get(id);
    if (survivor === undefined) return 'member-not-found';
    const others = [...this.#members.keys(), ...this.#leaving.keys()];
    this.#take({
      members: new Map([[survivor.id, { ...survivor, isLearner: false, isStandby: undefined }]]),
      leaving: new Map(),
      removed: new Set(others.filter((other) => other !== survivor.id)),
    });
    return null;
  }

  #put(member: MemberRecord): void {
    this.#members.set(member.id, member);
    this.#dirty.add(member.id);
    this.#sorted = null;
  }

  #take(draft: Draft): void {
    for (const [id, member] of draft.members) {
      if (this.#members.get(id) !== member) this.#dirty.add(id);
    }
    for (const id of draft.leaving.keys()) {
      assert(!draft.members.has(id), 'a leaving ID is not a member');
      if (!this.#leaving.has(id)) this.#dirty.add(id);
    }
    for (const id of draft.removed) {
      assert(!draft.members.has(id) && !draft.leaving.has(id), 'a removed ID is not a member');
      this.#removed.add(id);
      this.#dirty.add(id);
    }
    this.#members = draft.members;
    this.#leaving = draft.leaving;
    this.#sorted = null;
  }
}

function add(
  draft: Draft,
  joining: MembershipMember,
  isLearner: boolean,
  learnersMax: number,
): ApplyErrorCode | null {
  if (draft.members.has(joining.ID)) return 'member-exists';
  const record = recordOf(joining, isLearner);
  if (urlsInUse(draft.members, record.peerURLs, record.id)) return 'peer-urls-exist';
  if (isLearner && tooManyLearners(draft, learnersMax)) return 'too-many-learners';
  draft.members.set(record.id, record);
  return null;
}

/** Promotes a learner or demotes a voter. */
function changeRole(
  draft: Draft,
  id: bigint,
  isLearner: boolean,
  learnersMax: number,
): ApplyErrorCode | null {
  const member = draft.members.get(id);
  if (member === undefined) return 'member-not-found';
  if (!isLearner && !member.isLearner) return 'member-not-learner';
  if (isLearner && member.isLearner) return 'member-exists';
  if (isLearner && tooManyLearners(draft, learnersMax)) return 'too-many-learners';
  draft.members.set(id, { ...member, isLearner, isStandby: undefined });
  return null;
}

/** Demotes a voter and marks it as leaving. */
function leave(draft: Draft, id: bigint): ApplyErrorCode | null {
  const member = draft.members.get(id);
  if (member === undefined) return 'member-not-found';
  draft.members.delete(id);
  draft.leaving.set(id, { ...member, isLearner: true });
  return null;
}

function remove(draft: Draft, id: bigint): ApplyErrorCode | null {
  if (!draft.members.delete(id) && !draft.leaving.delete(id)) return 'member-not-found';
  draft.removed.add(id);
  return null;
}

function tooManyLearners(draft: Draft, learnersMax: number): boolean {
  const learners = [...draft.members.values()].filter((one) => one.isLearner && !one.isStandby);
  return learnersMax > 0 && learners.length >= learnersMax;
}

function countVoters(draft: Draft): number {
  let voters = 0;
  for (const member of draft.members.values()) if (!member.isLearner) voters++;
  return voters;
}

function urlsInUse(
  members: ReadonlyMap<bigint, MemberRecord>,
  urls: readonly string[],
  except: bigint,
): boolean {
  for (const member of members.values()) {
    if (member.id === except) continue;
    for (const url of urls) if (member.peerURLs.includes(url)) return true;
  }
  return false;
}

function recordOf(member: MembershipMember, isLearner: boolean): MemberRecord {
  return {
    id: member.ID,
    peerURLs: [...(member.raftAttributes?.peerUrls ?? [])],
    isLearner: isLearner || (member.raftAttributes?.isLearner ?? false),
    name: member.memberAttributes?.name ?? '',
    clientURLs: [...(member.memberAttributes?.clientUrls ?? [])],
    incarnation: 0n,
    feature: 0,
  };
}

export function encodeMember(record: MemberRecord, leaving: boolean): Uint8Array {
  return MemberRow.encode({
    member: {
      ID: record.id,
      raftAttributes: { peerUrls: [...record.peerURLs], isLearner: record.isLearner },
      memberAttributes: { name: record.name, clientUrls: [...record.clientURLs] },
    },
    incarnation: record.incarnation,
    feature: record.feature,
    leaving,
    standby: record.isStandby === true,
  });
}
