import { type Probe, type Revision, REPLACE_MEMBER_ADVICE, hexId, quorumOf } from '@conclave/base';
import { AlarmAction, AlarmRequest, AlarmType, RequestField } from '@conclave/wire';
import type { ScrubSlice, VersionPosition } from '@conclave/mvcc';
import type { DurableLog } from '@conclave/log';
import type { ReplicaView } from '../types.js';
import { proposal } from '../member-proposal.js';

/** A member's HashKV at one revision. Two hashes are comparable if `compactRevision` is equal. */
export interface StateHash {
  readonly hash: number;
  readonly compactRevision: Revision;
  /** The member's current revision. */
  readonly revision: Revision;
}

export interface MemberHash {
  readonly memberId: bigint;
  /** Null if the member did not respond or does not have the revision. */
  readonly state: StateHash | null;
}

export interface CorruptionCheckOptions {
  /** The interval between checks of the current state. 0 disables them. */
  readonly stateEveryMs: number;
  /** The interval between checks of the compaction hashes. 0 disables them. */
  readonly compactionsEveryMs: number;
}

export interface CorruptionCheckPorts {
  readonly replica: Pick<
    ReplicaView,
    'isLeader' | 'machine' | 'memberId' | 'propose' | 'linearizableRead'
  >;
  readonly probe: Probe;
  /** Requests the hash from all other members. Calls `done` once, within a bounded time. */
  requestHashes(revision: Revision, done: (hashes: readonly MemberHash[]) => void): void;
}

const TIMEOUT_MS = 10_000;

/**
 * Compares the members' states on the leader, and raises the CORRUPT alarm for those that differ,
 * as etcd does. The alarm blocks writes until an operator disarms it. Equal logs produce equal
 * states, so a difference indicates a bug. Damage to the stored values is found by `Scrub`.
 *
 * The state check compares HashKV at the leader's revision. The compaction check compares the
 * hashes that the members already computed while compacting, so it costs no extra scan.
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  readonly #ports: CorruptionCheckPorts;
  #stateMs: number;
  #compactionsMs: number;
  #inProgress = false;
  /** The latest compaction revision that was checked on all members. */
  #checkedRevision: Revision = 0;

  constructor(options: CorruptionCheckOptions, ports: CorruptionCheckPorts, nowMs: number) {
    this.#options = options;
    this.#ports = ports;
    this.#stateMs = nowMs;
    this.#compactionsMs = nowMs;
  }

  /** Call this frequently. At most one check runs at a time. */
  poll(nowMs: number): void {
    const { stateEveryMs, compactionsEveryMs } = this.#options;
    if (this.#inProgress || !this.#ports.replica.isLeader) return;
    if (stateEveryMs > 0 && nowMs - this.#stateMs >= stateEveryMs) {
      this.#stateMs = nowMs;
      this.#inProgress = true;
      this.#compareState();
    } else if (compactionsEveryMs > 0 && nowMs - this.#compactionsMs >= compactionsEveryMs) {
      this.#compactionsMs = nowMs;
      this.#compareCompactions();
    }
  }

  #compareState(): void {
    const { replica, probe, requestHashes } = this.#ports;
    const { store } = replica.machine;
    const failed = (error: string): void => {
      this.#inProgress = false;
      probe.log('warn', 'failed to check hash KV', { error });
    };
    store.hashKv(0, (own) => {
      if (!own.ok) return failed(own.code);
      requestHashes(own.hashRevision, (hashes) => {
        // After a linearizable read, this member has applied everything that the responders had.
        replica.linearizableRead(TIMEOUT_MS, (error) => {
          if (error !== null) return failed(error);
          this.#inProgress = false;
          const ahead = hashes.filter(({ state }) => state && state.revision > store.revision);
          for (const { memberId, state } of ahead) {
            this.#raiseAlarm(
              memberId,
              "revision from follower must be less than or equal to leader's",
              {
                'leader-revision': store.revision,
                'follower-revision': state?.revision ?? 0,
              },
            );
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

  /** Checks compactions from newest to oldest, until all members have a comparable hash for one. */
  #compareCompactions(): void {
    const { replica, probe, requestHashes } = this.#ports;
    const unchecked = replica.machine.store.compactionHashes
      .filter((hash) => hash.revision > this.#checkedRevision)
      .sort((a, b) => a.revision - b.revision);
    const next = (): void => {
      const own = unchecked.pop();
      this.#inProgress = own !== undefined;
      if (own === undefined) return;
      const { revision } = own;
      requestHashes(revision, (hashes) => {
        if (this.#compare(revision, own, hashes) < hashes.length) return next();
        this.#inProgress = false;
        this.#checkedRevision = revision;
        probe.log('info', 'successfully checked hash on whole cluster', {
          'number-of-peers-checked': hashes.length,
          revision,
          compactRevision: own.compactRevision,
        });
      });
    };
    next();
  }

  /** Raises the alarm for members that differ, and returns the number of comparable hashes. */
  #compare(
    revision: Revision,
    own: Pick<StateHash, 'hash' | 'compactRevision'>,
    hashes: readonly MemberHash[],
  ): number {
    const { memberId } = this.#ports.replica;
    const comparable = hashes.filter((h) => h.state?.compactRevision === own.compactRevision);
    const hashById = new Map([[memberId, own.hash]]);
    for (const { memberId: id, state } of comparable) if (state) hashById.set(id, state.hash);
    for (const id of findDivergentMembers(hashById, hashes.length + 1)) {
      this.#raiseAlarm(id, 'Detected compaction hash mismatch', {
        revision,
        'compact-revision': own.compactRevision,
        'leader-hash': own.hash,
        'peer-hash': hashById.get(id) ?? 0,
      });
    }
    return comparable.length;
  }

  #raiseAlarm(
    id: bigint,
    message: string,
    fields: Readonly<Record<string, string | number>>,
  ): void {
    const { replica, probe } = this.#ports;
    if (hasCorruptAlarm(replica, id)) return;
    probe.log('error', message, {
      ...fields,
      'peer-id': hexId(id),
      advice:
        id === 0n
          ? 'no majority of members has the same hash; compare each member with a backup'
          : 'stop that member, run `conclavectl recover rejoin` on its host and start it, then run `conclavectl alarm disarm`',
    });
    proposeCorruptAlarm(replica, id);
  }
}

/**
 * Returns the members whose hash differs from that of a majority of all `members`. If hashes differ
 * and no majority agrees, returns ID 0, which stands for the whole cluster.
 */
export function findDivergentMembers(
  hashById: ReadonlyMap<bigint, number>,
  members: number,
): readonly bigint[] {
  const counts = new Map<number, number>();
  for (const hash of hashById.values()) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  if (counts.size <= 1) return [];
  for (const [majorityHash, count] of counts) {
    if (count < quorumOf(members)) continue;
    return [...hashById].filter(([, hash]) => hash !== majorityHash).map(([id]) => id);
  }
  return [0n];
}

export type AlarmReplica = Pick<ReplicaView, 'machine' | 'memberId' | 'propose'>;

function hasCorruptAlarm({ machine }: AlarmReplica, id: bigint): boolean {
  return machine.alarms.some(
    ({ alarm, memberId }) => alarm === AlarmType.CORRUPT && memberId === id,
  );
}

function proposeCorruptAlarm(replica: AlarmReplica, id: bigint): void {
  const request = { action: AlarmAction.ACTIVATE, memberID: id, alarm: AlarmType.CORRUPT };
  const body = AlarmRequest.encode(request);
  replica.propose(proposal(RequestField.ALARM, body), TIMEOUT_MS, () => undefined);
}

/** The first pass starts at most this long after startup, so that restarts cannot postpone it. */
const FIRST_PASS_MS = 10 * 60_000;
/** A slice has up to 512 KiB or 1,000 versions, so this limits a pass to 4 MiB/s. */
const SLICE_INTERVAL_MS = 125;
const ALARM_RETRY_MS = 1_000;

export interface ScrubPorts {
  readonly replica: AlarmReplica;
  /** Called after each pass. */
  readonly finished?: () => void;
  readonly probe: Probe;
  /** Each pass starts with the log, which reports and replaces its own damaged files. */
  readonly log?: Pick<DurableLog, 'scrub'>;
}

interface Pass {
  readonly startMs: number;
  isLogDone?: boolean;
  next: VersionPosition | null;
  versions: number;
  damaged: number;
}

/**
 * Periodically verifies all of this member's stored values, at a low rate. If one is missing or
 * altered, it raises the CORRUPT alarm for this member. Corruption that RocksDB's own checksums
 * detect stops the member, as it does on any read.
 */
export class Scrub {
  readonly #intervalMs: number;
  readonly #ports: ScrubPorts;
  #pass: Pass | null = null;
  #isReading = false;
  #dueMs: number;
  /** When to propose the alarm, or null if none is pending. */
  #alarmMs: number | null = null;

  /** `intervalMs` is the time between the starts of two passes. 0 disables the scrub. */
  constructor(intervalMs: number, ports: ScrubPorts, nowMs: number) {
    this.#intervalMs = intervalMs;
    this.#ports = ports;
    this.#dueMs = nowMs + Math.min(intervalMs, FIRST_PASS_MS);
  }

  /** Call this frequently. */
  poll(nowMs: number): void {
    this.#raiseAlarm(nowMs);
    if (this.#intervalMs === 0 || this.#isReading || nowMs < this.#dueMs) return;
    const pass = (this.#pass ??= { startMs: nowMs, next: null, versions: 0, damaged: 0 });
    this.#isReading = true;
    this.#dueMs = nowMs + SLICE_INTERVAL_MS;
    const { log, probe } = this.#ports;
    if (log !== undefined && !pass.isLogDone) {
      return log.scrub(({ verdict, isLast }) => {
        this.#isReading = false;
        pass.isLogDone = isLast;
        if (verdict.type === 'unknown')
          probe.log('warn', 'scrub skipped a WAL segment', { error: verdict.message });
      });
    }
    this.#ports.replica.machine.store.scrub(pass.next, (slice) => {
      this.#isReading = false;
      if (slice === null) this.#pass = null;
      else this.#verified(pass, slice, nowMs);
    });
  }

  #verified(pass: Pass, { next, versions, bytes, damaged }: ScrubSlice, nowMs: number): void {
    const { probe, replica } = this.#ports;
    probe.count('conclave_scrub_bytes_total', bytes);
    const first = damaged[0];
    if (first !== undefined && pass.damaged === 0) {
      this.#alarmMs = nowMs;
      probe.log('error', 'scrub found a missing or altered value', {
        'local-member-id': hexId(replica.memberId),
        revision: first.main,
        advice: `${REPLACE_MEMBER_ADVICE}. Then run \`conclavectl alarm disarm\``,
      });
    }
    pass.next = next;
    pass.versions += versions;
    pass.damaged += damaged.length;
    if (next !== null) return;
    this.#pass = null;
    this.#dueMs = Math.max(this.#dueMs, pass.startMs + this.#intervalMs);
    probe.count('conclave_scrub_passes_total', 1);
    this.#ports.finished?.();
    probe.log('info', 'finished scrub', {
      versions: pass.versions,
      damaged: pass.damaged,
      took: `${(nowMs - pass.startMs).toFixed(3)}ms`,
    });
  }

  /** Proposes the alarm until it is active, because a proposal can be lost. */
  #raiseAlarm(nowMs: number): void {
    if (this.#alarmMs === null) return;
    const { replica } = this.#ports;
    if (hasCorruptAlarm(replica, replica.memberId)) this.#alarmMs = null;
    else if (nowMs >= this.#alarmMs) {
      this.#alarmMs = nowMs + ALARM_RETRY_MS;
      proposeCorruptAlarm(replica, replica.memberId);
    }
  }
}
