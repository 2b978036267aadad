import { type Term, requestTimeoutMs } from '@conclave/base';
import { LeaseCheckpointRequest, LeaseExpire, RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import type { ReplicaContext } from '../context.js';

/**
 * The cost of the expiries that one poll proposes, in leases with few keys. With a poll every 10 ms, a
 * backlog drains at over 10,000 leases per second, and a write waits behind few of them.
 */
const BATCH_COST_MAX = 128;
/** Sustains that rate while a commit takes up to 80 ms. */
const BATCHES_IN_FLIGHT_MAX = 8;
/** As in etcd. At two passes per second, this also matches etcd's rate. */
const CHECKPOINTS_PER_ENTRY = 1_000;
const CHECKPOINT_ENTRIES_IN_FLIGHT_MAX = 4;

/**
 * Expires leases on the leader. It takes the leases that are past their deadline from the lessor and
 * proposes their expiry, and the state machine deletes their keys when it applies the entry. It also
 * proposes checkpoints of the remaining TTL of long leases.
 */
export class LeaseExpiry {
  readonly #context: ReplicaContext;
  /** An expiry that has not been applied within this time is proposed again. */
  readonly #retryMs: number;
  #isBatchDue = false;
  #batchesInFlight = 0;
  #checkpointsInFlight = 0;
  /**
   * The term of the last poll. Applying an expiry or checkpoint from another term has no effect, because
   * another leader may have renewed the lease since.
   */
  term: Term = 0;

  constructor(context: ReplicaContext) {
    this.#context = context;
    this.#retryMs = requestTimeoutMs(context.replica.electionMs);
  }

  /** Makes `proposeExpiries` propose batches until no expired lease is left. */
  startPass(): void {
    this.#isBatchDue = true;
  }

  /** Call this on every poll. Each lease has its own entry, and therefore its own revision. */
  proposeExpiries(nowMs: number): void {
    if (!this.#isBatchDue || this.#batchesInFlight === BATCHES_IN_FLIGHT_MAX) return;
    this.#isBatchDue = false;
    const { leases } = this.#context.replica.machine;
    const ids = leases.expired(nowMs, BATCH_COST_MAX, this.#retryMs);
    let inFlight = ids.length;
    if (inFlight > 0) this.#batchesInFlight++;
    const done = (): void => {
      if (--inFlight === 0) this.#batchesInFlight--;
    };
    for (const id of ids) {
      const body = LeaseExpire.encode({ leaseID: [id], term: this.term });
      this.#context.replica.proposeInternal(proposal(RequestField.LEASE_EXPIRE, body), done);
    }
    // The timer makes the next poll follow as soon as possible.
    if (leases.hasExpiryBacklog(nowMs)) this.#context.replica.after(0, () => this.startPass());
  }

  proposeCheckpoints(nowMs: number): void {
    const { machine } = this.#context.replica;
    while (this.#checkpointsInFlight < CHECKPOINT_ENTRIES_IN_FLIGHT_MAX) {
      const due = machine.leases.dueCheckpoints(nowMs, CHECKPOINTS_PER_ENTRY);
      if (due.length === 0) return;
      this.#checkpointsInFlight++;
      const body = LeaseCheckpointRequest.encode({
        checkpoints: due.map(({ id, remaining }) => ({ ID: id, remainingTTL: remaining })),
        term: this.term,
        index: machine.appliedIndex,
      });
      // A lost checkpoint is not retried, because the next one follows an interval later.
      this.#context.replica.proposeInternal(proposal(RequestField.LEASE_CHECKPOINT, body), () => {
        this.#checkpointsInFlight--;
      });
    }
  }
}
