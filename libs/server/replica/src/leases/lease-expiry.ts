import type { Term } from '@conclave/base';
import { Feature, type Machine } from '@conclave/statemachine';
import { LeaseCheckpointRequest, LeaseExpire, RequestField } from '@conclave/wire';
import { proposal } from '../proposals/member-proposal.js';
import type { Proposal } from '../types.js';

/** As in etcd: 500 leases per pass, and 16 proposals in flight. */
const LEASES_PER_PASS = 500;
const REVOKES_IN_FLIGHT_MAX = 16;
/** As in etcd. At two passes per second, this also matches etcd's rate. */
const CHECKPOINTS_PER_ENTRY = 1_000;
const CHECKPOINT_ENTRIES_IN_FLIGHT_MAX = 4;

export interface LeaseExpiryPorts {
  readonly machine: Machine;
  propose(proposal: Proposal, done: () => void): void;
}

/**
 * Expires leases on the leader. It takes the leases that are past their deadline from the lessor and
 * proposes their expiry, and the state machine deletes their keys when it applies the entry. It also
 * proposes checkpoints of the remaining TTL of long leases.
 */
export class LeaseExpiry {
  readonly #ports: LeaseExpiryPorts;
  readonly #retryMs: number;
  #due: bigint[] = [];
  #inFlight = 0;
  #checkpointsInFlight = 0;
  /**
   * The term of the last poll. Applying an expiry or checkpoint from another term has no effect.
   */
  term: Term = 0;

  /** An expiry that has not been applied within `retryMs` is proposed again. */
  constructor(ports: LeaseExpiryPorts, retryMs: number) {
    this.#ports = ports;
    this.#retryMs = retryMs;
  }

  /** Queues the leases that are past their deadline. */
  collectExpired(nowMs: number): void {
    const limit = LEASES_PER_PASS - this.#due.length;
    if (limit > 0)
      this.#due.push(...this.#ports.machine.leases.expired(nowMs, limit, this.#retryMs));
  }

  /** Discards the queue when the member stops leading. The next leader expires those leases. */
  stop(): void {
    this.#due = [];
  }

  proposeExpiries(): void {
    while (this.#inFlight < REVOKES_IN_FLIGHT_MAX && this.#due.length > 0) {
      const lease = this.#due.shift() as bigint;
      this.#inFlight++;
      const expire = LeaseExpire.create({ leaseID: [lease], term: this.term });
      const body = LeaseExpire.encode(expire);
      this.#ports.propose(proposal(RequestField.LEASE_EXPIRE, body), () => {
        this.#inFlight--;
        this.proposeExpiries();
      });
    }
  }

  /** Checkpoints are written only if the whole cluster supports them. */
  proposeCheckpoints(nowMs: number): void {
    const { machine } = this.#ports;
    if (machine.feature < Feature.LEASE_CHECKPOINT) return;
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
      this.#ports.propose(proposal(RequestField.LEASE_CHECKPOINT, body), () => {
        this.#checkpointsInFlight--;
      });
    }
  }
}
