import { EMPTY_BYTES, requestTimeoutMs } from '@conclave/base';
import { RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import type { ReplicaView } from '../types.js';

type GapReplica = Pick<ReplicaView, 'watches' | 'leaderId' | 'electionMs' | 'propose'>;

/**
 * Crosses a revision gap without a write, if a client that has seen lost writes starts a watch. The
 * crossing cancels the watch, so the client's next list has a higher revision than it has ever seen.
 * A cache such as kube-apiserver's needs that to make its own clients list again.
 */
export class GapCrossing {
  readonly #replica: GapReplica;
  #isInFlight = false;

  constructor(replica: GapReplica) {
    this.#replica = replica;
  }

  poll(): void {
    const replica = this.#replica;
    if (this.#isInFlight || replica.leaderId === 0n || !replica.watches.awaitsCrossing) return;
    this.#isInFlight = true;
    const entry = proposal(RequestField.GAP_CROSS, EMPTY_BYTES);
    replica.propose(entry, requestTimeoutMs(replica.electionMs), () => {
      this.#isInFlight = false;
    });
  }
}
