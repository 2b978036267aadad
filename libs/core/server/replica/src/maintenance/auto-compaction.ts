import { assert, type Probe, type Revision } from '@conclave/base';
import { CompactionRequest, RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import type { ProposalResult, ReplicaView } from '../types.js';

/** The parsed `--auto-compaction-mode` and `--auto-compaction-retention`. */
export type AutoCompactionPolicy =
  | { readonly mode: 'periodic'; readonly periodMs: number }
  | { readonly mode: 'revision'; readonly keep: number };

export interface AutoCompactionPorts {
  readonly replica: Pick<ReplicaView, 'isLeader' | 'machine' | 'propose'>;
  readonly probe: Probe;
}

const HOUR_MS = 3_600_000;
const REVISION_EVERY_MS = 5 * 60_000;
/** Samples per compaction interval, as in etcd. */
const SAMPLES_PER_INTERVAL = 10;
const TIMEOUT_MS = 10_000;
/** Bounds the number of samples to 1,000,000, which covers more than eleven years. */
export const PERIOD_MS_MAX = 1_000_000 * (HOUR_MS / SAMPLES_PER_INTERVAL);

/**
 * Automatic compaction, as in etcd. The leader proposes it like any other compaction.
 *
 * `periodic` with period P: every member samples its revision ten times per min(P, 1 h), so that a
 * new leader has the revision from P ago. The first compaction runs P after startup, and later ones
 * every min(P, 1 h). `revision`: every 5 minutes, compacts all but the last `keep` writes.
 *
 * A failed compaction is retried at the next sample.
 */
export class AutoCompaction {
  readonly #policy: AutoCompactionPolicy;
  readonly #ports: AutoCompactionPorts;
  readonly #stepMs: number;
  readonly #samplesMax: number;
  /** Oldest first. */
  readonly #samples: Revision[] = [];
  #nextMs: number;
  #lastSuccessMs: number;
  #last: Revision = 0;
  /**
   * The minimum time since the last success. Before the first compaction, this is the full period.
   */
  #waitMs: number;
  #inFlight = false;

  constructor(policy: AutoCompactionPolicy, ports: AutoCompactionPorts, nowMs: number) {
    this.#policy = policy;
    this.#ports = ports;
    this.#lastSuccessMs = nowMs;
    if (policy.mode === 'revision') {
      assert(policy.keep > 0, 'the retention is positive');
      this.#stepMs = REVISION_EVERY_MS;
      this.#samplesMax = 1;
      this.#waitMs = 0;
      this.#nextMs = nowMs + this.#stepMs;
      return;
    }
    const { periodMs } = policy;
    assert(periodMs > 0 && periodMs <= PERIOD_MS_MAX, 'the period is in range');
    this.#stepMs = Math.max(1, Math.min(periodMs, HOUR_MS) / SAMPLES_PER_INTERVAL);
    this.#samplesMax = Math.max(1, Math.floor(periodMs / this.#stepMs));
    this.#waitMs = periodMs;
    this.#sample();
    this.#nextMs = nowMs + this.#stepMs;
  }

  /** Call this frequently. After a long gap, missed steps are skipped. */
  poll(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + this.#stepMs;
    const target = this.#target();
    if (this.#policy.mode === 'periodic') this.#sample();
    if (target <= 0 || target === this.#last || this.#inFlight) return;
    if (!this.#ports.replica.isLeader || nowMs - this.#lastSuccessMs < this.#waitMs) return;
    this.#compact(target, nowMs);
  }

  #target(): Revision {
    if (this.#policy.mode === 'periodic') return this.#samples[0] as Revision;
    const { gaps, revision } = this.#ports.replica.machine.store;
    return gaps.before(revision, this.#policy.keep);
  }

  #sample(): void {
    this.#samples.push(this.#ports.replica.machine.store.revision);
    if (this.#samples.length > this.#samplesMax) this.#samples.shift();
  }

  #compact(revision: Revision, nowMs: number): void {
    const { replica, probe } = this.#ports;
    const { mode } = this.#policy;
    const fields = { caller: `compactor/${mode}`, revision };
    this.#inFlight = true;
    probe.log('info', `starting auto ${mode} compaction`, fields);
    const body = CompactionRequest.encode({ revision, physical: false });
    replica.propose(proposal(RequestField.COMPACTION, body), TIMEOUT_MS, (result) => {
      this.#inFlight = false;
      const error = compactionError(result);
      if (error !== null) {
        probe.log('warn', `failed auto ${mode} compaction`, { ...fields, error });
        return;
      }
      this.#last = revision;
      this.#lastSuccessMs = nowMs;
      if (this.#policy.mode === 'periodic') this.#waitMs = Math.min(this.#policy.periodMs, HOUR_MS);
      probe.log('info', `completed auto ${mode} compaction`, fields);
    });
  }
}

/** Returns the error code, or null if the revision is compacted, even by an earlier request. */
function compactionError(result: ProposalResult): string | null {
  if (!result.ok) return result.code;
  return result.result.ok || result.result.code === 'compacted' ? null : result.result.code;
}
