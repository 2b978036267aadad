/**
 * Checks the responses that clients received (C6, I12, I13, I15, I24 in docs/internals/invariants.md). A
 * response must match the oracle's state at its revision, and revisions must respect real time: a write
 * follows every request that completed before it began, and a read is at least as recent as those requests.
 * If the reported revisions are correct, this implies strict serializability.
 *
 * Invariant: `highestSeen` is the highest revision that any client has seen; it never decreases.
 */
import { failCorrectness } from '../../failure.js';
import type { RaftOracle } from './raft-oracle.js';
import type { RaftChecker } from './raft-checker.js';

/** A client request, and the state of the cluster when it was sent. */
export interface RequestRecord {
  readonly client: number;
  readonly sequence: number;
  readonly key: number;
  /** The highest revision that any client had seen. */
  readonly highestSeenBefore: number;
  /** The highest index that any member had committed. */
  readonly commitBefore: number;
}

export interface WriteResponse {
  readonly revision: number;
  readonly value: number;
  readonly ok: boolean;
  /** The applied index of the responding member. */
  readonly applied: number;
  /** Whether this kind of command increments the revision. */
  readonly writes: boolean;
}

export class HistoryChecker {
  readonly #oracle: RaftOracle;
  readonly #raft: RaftChecker;
  /** By client, the sequence number of the last acknowledged write. */
  readonly #acknowledged: number[] = [];
  highestSeen = 1;
  writes = 0;
  reads = 0;

  constructor(oracle: RaftOracle, raft: RaftChecker) {
    this.#oracle = oracle;
    this.#raft = raft;
  }

  checkWrite(request: RequestRecord, response: WriteResponse): void {
    const { client, sequence, key } = request;
    const { revision, applied } = response;
    this.writes++;
    if (applied > this.#oracle.commit) {
      failCorrectness(
        'I12',
        `client ${client} got a response from index ${applied}, which is not committed`,
      );
    }
    const times = this.#oracle.effects(client, sequence);
    if (times !== 1)
      failCorrectness('I24', `write ${client}/${sequence} was applied ${times} times`);
    const before = this.#acknowledged[client] ?? 0;
    if (sequence <= before)
      failCorrectness('I24', `write ${client}/${sequence} was acknowledged twice`);
    this.#acknowledged[client] = sequence;
    if (response.writes && response.ok && revision <= request.highestSeenBefore) {
      failCorrectness(
        'C6',
        `write ${client}/${sequence} has revision ${revision}; ${request.highestSeenBefore} was ` +
          'returned before the request was sent',
      );
    }
    if (response.writes && this.#oracle.valueAt(key, revision) !== response.value) {
      failCorrectness(
        'C6',
        `write ${client}/${sequence} returned the wrong value for revision ${revision}`,
      );
    }
    this.#recordRevision(revision);
    if (applied > this.#raft.acknowledged) this.#raft.acknowledged = applied;
  }

  /** I13: a read index covers everything that was committed before the request. */
  readConfirmed(request: RequestRecord, index: number): void {
    if (index < request.commitBefore) {
      failCorrectness(
        'I13',
        `client ${request.client} got read index ${index}; ${request.commitBefore} was committed before the request`,
      );
    }
  }

  checkRead(request: RequestRecord, revision: number, value: number): void {
    this.reads++;
    if (revision < request.highestSeenBefore) {
      failCorrectness(
        'C6',
        `client ${request.client} reads revision ${revision}; ${request.highestSeenBefore} was seen before the request`,
      );
    }
    this.checkStaleRead(request, revision, value);
    this.#recordRevision(revision);
  }

  /** A serializable read may be stale, but must match a revision that exists. */
  checkStaleRead({ client, key }: RequestRecord, revision: number, value: number): void {
    if (revision > this.#oracle.machine.revision) {
      failCorrectness(
        'C6',
        `client ${client} reads revision ${revision}, which does not exist yet`,
      );
    }
    const right = this.#oracle.valueAt(key, revision);
    if (value !== right) {
      failCorrectness(
        'C6',
        `client ${client} reads ${value} of key ${key} at revision ${revision}, expected ${right}`,
      );
    }
  }

  #recordRevision(revision: number): void {
    if (revision > this.highestSeen) this.highestSeen = revision;
  }
}
