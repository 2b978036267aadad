/**
 * Lease/LeaseKeepAlive: sends one response per request, in order.
 *
 * Only a leader that a quorum confirmed after the request arrived may report a renewal. Otherwise it
 * could renew a lease that a newer leader has revoked. One linearizable read confirms a whole round
 * of requests, and a follower forwards the round to the leader.
 *
 * If a lease is past its deadline but not yet revoked, the response waits for the revocation and
 * then reports TTL 0, so an expired lease never comes back. If a lease has a checkpoint, the
 * checkpoint is first cleared through the log. Otherwise the next leader could expire the lease
 * early.
 *
 * States: `idle`, `round` (a round is in progress, and further requests are queued) and `ended`.
 * Input is paused while `REQUESTS_MAX` requests are queued.
 */
import { EMPTY_BYTES, type Revision, Status } from '@conclave/base';
import type { Cancel, ReplicaErrorCode } from '@conclave/replica';
import {
  LeaseCheckpointRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  RequestField,
} from '@conclave/wire';
import { type StreamReader, bareProposal } from '../context.js';
import { callLeader, isRetryable, retryAtLeader, wasForwarded } from '../forwarding/to-leader.js';
import { tryDecode } from '../forwarding/member-link.js';
import { StreamingCall } from '../call/streaming-call.js';

const REQUESTS_MAX = 1_024;
/** The polling interval while waiting for a revocation or a new leader. */
const POLL_MS = 50;

interface PendingRenewal {
  readonly id: bigint;
  /** The store's revision before the renewal, as in etcd. */
  readonly revision: Revision;
}

export class KeepAliveCall extends StreamingCall implements StreamReader {
  #queue: PendingRenewal[] = [];
  #round: PendingRenewal[] = [];
  /** The last response without its header. Most streams renew the same lease repeatedly. */
  #lastResponse = { ID: 0n, TTL: 0, body: EMPTY_BYTES };
  #roundDeadlineMs = 0;
  #state: 'idle' | 'round' | 'ended' = 'idle';
  #cancel: Cancel | null = null;
  #waits = 0;
  #halfClosed = false;
  #overCredit = false;
  #paused = false;

  message(bytes: Uint8Array): void {
    const request = this.decode(LeaseKeepAliveRequest, bytes);
    if (request === null) return;
    this.#holdOffExpiry(request.ID);
    this.#queue.push({ id: request.ID, revision: this.api.replica.machine.store.revision });
    this.#throttle();
    this.#next();
  }

  /** Extending a lease is always safe. Only the response has to wait for the confirmation. */
  #holdOffExpiry(id: bigint): void {
    const { replica, access } = this.api;
    if (replica.isLeader && access.checkLease(this.call.headers, id, 'write') === null)
      replica.machine.leases.renew(id, replica.nowMs);
  }

  halfClosed(): void {
    this.#halfClosed = true;
    this.#next();
  }

  protected release(): void {
    this.#state = 'ended';
    this.#cancel?.();
  }

  drained(): void {
    this.#overCredit = false;
    this.#throttle();
  }

  /**
   * Starts a round with all queued requests, or ends the stream if the client has half-closed it.
   */
  #next(): void {
    if (this.#state !== 'idle') return;
    if (this.#queue.length === 0) {
      if (this.#halfClosed) this.end(Status.OK, '');
      return;
    }
    this.#state = 'round';
    this.#round = this.#queue;
    this.#queue = [];
    this.#throttle();
    this.#roundDeadlineMs = this.api.replica.nowMs + this.api.requestTimeoutMs;
    this.#begin();
  }

  #begin(): void {
    if (this.api.replica.isLeader) return this.#confirm();
    if (wasForwarded(this.call.headers.metadata)) return this.fail('no-leader');
    this.#forward();
  }

  #confirm(): void {
    this.api.reads.add(this);
  }

  confirmed(error: ReplicaErrorCode | null): void {
    if (this.#state !== 'round') return;
    if (error === 'leader-changed' || error === 'no-leader') return this.#retry();
    if (error !== null) return this.fail(error);
    this.#renew();
  }

  /** Renews the leases of the round in order, until one has to wait. */
  #renew(): void {
    const { machine, nowMs } = this.api.replica;
    const { leases } = machine;
    while (this.#round.length > 0) {
      const { id, revision } = this.#round[0] as PendingRenewal;
      const denial = this.api.access.checkLease(this.call.headers, id, 'write');
      if (denial !== null) return this.fail(denial);
      const renewed = leases.renew(id, nowMs);
      if (renewed === 'not-primary') return this.#retry();
      if (renewed === 'expired') return this.#waitForRevocation(id);
      if (renewed === 'checkpointed') return this.#clearCheckpoints();
      this.#round.shift();
      if (renewed !== 'not-found') {
        this.api.ports.probe.count('etcd_debugging_lease_renewed_total');
      }
      this.#respond(id, revision, renewed === 'not-found' ? 0 : renewed);
      if (this.#state !== 'round') return;
    }
    this.#state = 'idle';
    this.#next();
  }

  /** Clears the checkpoints of all leases in the round with one log entry. */
  #clearCheckpoints(): void {
    const { machine, term } = this.api.replica;
    const ids = new Set(this.#round.map(({ id }) => id));
    const checkpoints = [...ids]
      .filter((id) => machine.leases.needsReset(id))
      .map((id) => ({ ID: id, remainingTTL: 0 }));
    const index = machine.appliedIndex;
    const body = LeaseCheckpointRequest.encode({ checkpoints, term, index });
    const request = bareProposal(RequestField.LEASE_CHECKPOINT, body);
    const leftMs = this.#roundDeadlineMs - this.api.replica.nowMs;
    if (leftMs <= 0) return this.fail('timeout');
    this.#hold(() =>
      this.api.replica.propose(request, leftMs, (result) => {
        if (this.#state !== 'round') return;
        if (result.ok) return this.#confirm();
        if (result.code === 'leader-changed' || result.code === 'no-leader') return this.#retry();
        this.fail(result.code);
      }),
    );
  }

  #waitForRevocation(id: bigint): void {
    const { replica } = this.api;
    this.#hold(() =>
      replica.after(POLL_MS, () => {
        if (this.#state !== 'round') return;
        const { leases } = replica.machine;
        if (!leases.primary) return this.#retry();
        if (!leases.exists(id)) return this.#renew();
        if (replica.nowMs >= this.#roundDeadlineMs) return this.fail('timeout');
        this.#waitForRevocation(id);
      }),
    );
  }

  /** Restarts the round after a leader change. */
  #retry(): void {
    if (!this.api.replica.isLeader) return this.#begin();
    this.#hold(() =>
      this.api.replica.after(POLL_MS, () => {
        if (this.#state !== 'round') return;
        if (this.api.replica.nowMs >= this.#roundDeadlineMs) return this.fail('timeout');
        this.#begin();
      }),
    );
  }

  #forward(): void {
    this.#hold(() =>
      retryAtLeader(
        this.api,
        (again) => {
          if (this.api.replica.isLeader) {
            this.#confirm();
            return () => undefined;
          }
          const requests = this.#round.map(({ id }) => LeaseKeepAliveRequest.encode({ ID: id }));
          const { headers } = this.call;
          return callLeader(this.api, headers, requests, this.api.requestTimeoutMs, (result) => {
            if (this.#state !== 'round') return;
            if (result.ok && this.#relay(result.messages)) return;
            if (result.ok || isRetryable(result.code, result.message)) again();
            else this.end(result.code, result.message);
          });
        },
        (code) => this.fail(code),
      ),
    );
  }

  /**
   * Relays the leader's responses. Returns false if some are missing and must be requested again.
   */
  #relay(messages: readonly Uint8Array[]): boolean {
    for (const message of messages) {
      const pending = this.#round[0];
      const response = tryDecode(LeaseKeepAliveResponse, message);
      if (pending === undefined || response === null) break;
      this.#round.shift();
      this.#respond(pending.id, pending.revision, response.TTL);
    }
    if (this.#round.length > 0) return false;
    if (this.#state === 'round') {
      this.#state = 'idle';
      this.#next();
    }
    return true;
  }

  #respond(ID: bigint, revision: Revision, TTL: number): void {
    if (ID !== this.#lastResponse.ID || TTL !== this.#lastResponse.TTL) {
      this.#lastResponse = {
        ID,
        TTL,
        body: LeaseKeepAliveResponse.encode({ header: null, ID, TTL }),
      };
    }
    if (!this.call.send(this.api.encodeResponse(revision, this.#lastResponse.body))) {
      this.#overCredit = true;
      this.#throttle();
    }
  }

  /** Pauses input while the queue is full or the client is not reading. */
  #throttle(): void {
    const full = this.#overCredit || this.#queue.length >= REQUESTS_MAX;
    if (full === this.#paused) return;
    this.#paused = full;
    if (full) this.call.pauseInput();
    else this.call.resumeInput();
  }

  #hold(begin: () => Cancel): void {
    const wait = ++this.#waits;
    const cancel = begin();
    if (wait === this.#waits) this.#cancel = cancel;
  }
}
