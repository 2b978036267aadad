import { type Probe, type Revision, hexId } from '@conclave/base';
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import { proposal } from './leader-duties.js';
import type { ReplicaView } from './types.js';

/** HashKV of a member at one revision. Two of the same `compactRevision` are of the same versions. */
export interface StateHash {
  readonly hash: number;
  /** The compacted revision that the hash was made with. */
  readonly compactRevision: Revision;
  /** Where that member stood. */
  readonly revision: Revision;
}

export interface MemberHash {
  readonly memberId: bigint;
  /** Null: no answer, or that member does not have the revision, any more or yet. */
  readonly answer: StateHash | null;
}

export interface CorruptionCheckOptions {
  /** Between two comparisons of the present state; 0: none. */
  readonly stateEveryMs: number;
  /** Between two comparisons of what compactions left; 0: none. */
  readonly compactionsEveryMs: number;
}

export interface CorruptionCheckPorts {
  readonly replica: Pick<
    ReplicaView,
    'isLeader' | 'machine' | 'memberId' | 'propose' | 'linearizableRead'
  >;
  readonly probe: Probe;
  /** Asks all other members, and answers once, within bounded time. */
  ask(revision: Revision, done: (hashes: readonly MemberHash[]) => void): void;
}

const TIMEOUT_MS = 10_000;

/**
 * Compares the state of the members, on the leader, and raises alarm CORRUPT for those that differ, as
 * etcd does: then nothing is written any more until somebody has looked. Equal logs make equal states, so a
 * difference means a damaged disk or a fault of the program.
 *
 * The state: HashKV of all at the leader's revision. Compactions: each member hashed its state when it
 * compacted, at the same revision; these are compared later, at no cost.
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  readonly #ports: CorruptionCheckPorts;
  #stateMs: number;
  #compactionsMs: number;
  #underWay = false;
  /** All members agreed on the compactions up to here. */
  #agreed: Revision = 0;

  constructor(options: CorruptionCheckOptions, ports: CorruptionCheckPorts, nowMs: number) {
    this.#options = options;
    this.#ports = ports;
    this.#stateMs = nowMs;
    this.#compactionsMs = nowMs;
  }

  /** Time passes; call often. One comparison at a time. */
  poll(nowMs: number): void {
    const { stateEveryMs, compactionsEveryMs } = this.#options;
    if (this.#underWay || !this.#ports.replica.isLeader) return;
    if (stateEveryMs > 0 && nowMs - this.#stateMs >= stateEveryMs) {
      this.#stateMs = nowMs;
      this.#underWay = true;
      this.#compareState();
    } else if (compactionsEveryMs > 0 && nowMs - this.#compactionsMs >= compactionsEveryMs) {
      this.#compactionsMs = nowMs;
      this.#compareCompactions();
    }
  }

  #compareState(): void {
    const { replica, probe, ask } = this.#ports;
    const { store } = replica.machine;
    const failed = (error: string): void => {
      this.#underWay = false;
      probe.log('warn', 'failed to check hash KV', { error });
    };
    store.hashKv(0, (own) => {
      if (!own.ok) return failed(own.code);
      ask(own.hashRevision, (hashes) => {
        // Whatever the others had applied when they answered, this member has after it.
        replica.linearizableRead(TIMEOUT_MS, (error) => {
          if (error !== null) return failed(error);
          this.#underWay = false;
          const ahead = hashes.filter(({ answer }) => answer && answer.revision > store.revision);
          for (const { memberId, answer } of ahead) {
            this.#raise(memberId, "revision from follower must be less than or equal to leader's", {
              'leader-revision': store.revision,
              'follower-revision': answer?.revision ?? 0,
            });
          }
          const checked = this.#compare(own.hashRevision, own, hashes);
          probe.log('info', 'finished peer corruption check', {
            'number-of-peers-checked': checked,
            'number-of-peers': hashes.length,
          });
        });
      });
    });
  }

  /** From the newest compaction to older ones, until there is one that all members can tell of. */
  #compareCompactions(): void {
    const { replica, probe, ask } = this.#ports;
    const unchecked = replica.machine.store.compactionHashes
      .filter((hash) => hash.revision > this.#agreed)
      .sort((a, b) => a.revision - b.revision);
    const next = (): void => {
      const own = unchecked.pop();
      this.#underWay = own !== undefined;
      if (own === undefined) return;
      const { revision } = own;
      ask(revision, (hashes) => {
        if (this.#compare(revision, own, hashes) < hashes.length) return next();
        this.#underWay = false;
        this.#agreed = revision;
        probe.log('info', 'successfully checked hash on whole cluster', {
          'number-of-peers-checked': hashes.length,
          revision,
          compactRevision: own.compactRevision,
        });
      });
    };
    next();
  }

  /** Raises the alarm for those that differ; answers how many could be compared. */
  #compare(
    revision: Revision,
    own: Pick<StateHash, 'hash' | 'compactRevision'>,
    hashes: readonly MemberHash[],
  ): number {
    const { memberId } = this.#ports.replica;
    const comparable = hashes.filter((h) => h.answer?.compactRevision === own.compactRevision);
    const told = new Map([[memberId, own.hash]]);
    for (const { memberId: id, answer } of comparable) if (answer) told.set(id, answer.hash);
    for (const id of differing(told, hashes.length + 1)) {
      this.#raise(id, 'Detected compaction hash mismatch', {
        revision,
        'compact-revision': own.compactRevision,
        'leader-hash': own.hash,
        'peer-hash': told.get(id) ?? 0,
      });
    }
    return comparable.length;
  }

  #raise(id: bigint, message: string, fields: Readonly<Record<string, string | number>>): void {
    const { replica, probe } = this.#ports;
    const alarms = replica.machine.alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT);
    if (alarms.some((alarm) => alarm.memberId === id)) return;
    probe.log('error', message, {
      ...fields,
      'peer-id': hexId(id),
      advice:
        id === 0n
          ? 'no majority of members has the same hash; compare each member with a backup'
          : 'remove that member, add it again with an empty data directory, then run `conclavectl alarm disarm`',
    });
    const request = { action: AlarmAction.ACTIVATE, memberID: id, alarm: AlarmType.CORRUPT };
    const body = AlarmRequest.encode(request);
    replica.propose(proposal(RequestField.ALARM, body), TIMEOUT_MS, () => undefined);
  }
}

/**
 * Of members that should have told the same: those that a majority of all `members` contradicts. Where no
 * majority agrees it may be anyone: 0, which stands for the whole cluster.
 */
export function differing(told: ReadonlyMap<bigint, number>, members: number): readonly bigint[] {
  const counts = new Map<number, number>();
  for (const hash of told.values()) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  if (counts.size <= 1) return [];
  for (const [right, count] of counts) {
    if (count <= members / 2) continue;
    return [...told].filter(([, hash]) => hash !== right).map(([id]) => id);
  }
  return [0n];
}
