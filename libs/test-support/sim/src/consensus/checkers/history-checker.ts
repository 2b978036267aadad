/**
 * Checks the responses that clients received (C6, I12, I13, I15, I24 in docs/internals/invariants.md). A
 * response must match the oracle's state at its revision, and revisions must respect real time: a write
 * follows every request that completed before it began, and a read is at least as recent as those requests.
 * If the reported revisions are correct, this implies strict serializability.
 *
 * Invariant: `answered` is the highest revision that any client has seen; it never decreases.
 */
import { wrongAnswer } from '../../failure.js';
import type { RaftOracle } from './raft-oracle.js';
import type { RaftJudge } from './raft-checker.js';

/** A client request, and the state of the cluster when it was sent. */
export interface Asked {
  readonly client: number;
  readonly sequence: number;
  readonly key: number;
  /** The highest revision that any client had seen. */
  readonly answeredBefore: number;
  /** The highest index that any member had committed. */
  readonly commitBefore: number;
}

export interface WriteAnswer {
  readonly revision: number;
  readonly value: number;
  readonly ok: boolean;
  /** The applied index of the responding member. */
  readonly applied: number;
  /** Whether this kind of command increments the revision. */
  readonly writes: boolean;
}

export class HistoryJudge {
  readonly #oracle: RaftOracle;
  readonly #raft: RaftJudge;
  /** By client, the sequence number of the last acknowledged write. */
  readonly #acknowledged: number[] = [];
  answered = 1;
  writes = 0;
  reads = 0;

  constructor(oracle: RaftOracle, raft: RaftJudge) {
    this.#oracle = oracle;
    this.#raft = raft;
  }

  writeAnswered(asked: Asked, answer: WriteAnswer): void {
    const { client, sequence, key } = asked;
    const { revision, applied } = answer;
    this.writes++;
    if (applied > this.#oracle.commit) {
      wrongAnswer('I12', `client ${client} was answered from ${applied}, which is not committed`);
    }
    const times = this.#oracle.effects(client, sequence);
    if (times !== 1) wrongAnswer('I24', `write ${client}/${sequence} was applied ${times} times`);
    const before = this.#acknowledged[client] ?? 0;
    if (sequence <= before) wrongAnswer('I24', `write ${client}/${sequence} was answered twice`);
    this.#acknowledged[client] = sequence;
    if (answer.writes && answer.ok && revision <= asked.answeredBefore) {
      wrongAnswer(
        'C6',
        `write ${client}/${sequence} has revision ${revision}; ${asked.answeredBefore} was ` +
          'answered before it was asked',
      );
    }
    if (answer.writes && this.#oracle.valueAt(key, revision) !== answer.value) {
      wrongAnswer('C6', `write ${client}/${sequence} left another value at ${revision}`);
    }
    this.#answer(revision);
    if (applied > this.#raft.acknowledged) this.#raft.acknowledged = applied;
  }

  /** I13: a read index covers everything that was committed before the request. */
  readConfirmed(asked: Asked, index: number): void {
    if (index < asked.commitBefore) {
      wrongAnswer(
        'I13',
        `client ${asked.client} reads at ${index}; ${asked.commitBefore} was committed before`,
      );
    }
  }

  readAnswered(asked: Asked, revision: number, value: number): void {
    this.reads++;
    if (revision < asked.answeredBefore) {
      wrongAnswer(
        'C6',
        `client ${asked.client} reads revision ${revision}; ${asked.answeredBefore} was seen before`,
      );
    }
    this.staleReadAnswered(asked, revision, value);
    this.#answer(revision);
  }

  /** A serializable read may be stale, but must match a revision that exists. */
  staleReadAnswered({ client, key }: Asked, revision: number, value: number): void {
    if (revision > this.#oracle.machine.revision) {
      wrongAnswer('C6', `client ${client} reads revision ${revision}, which does not exist yet`);
    }
    const right = this.#oracle.valueAt(key, revision);
    if (value !== right) {
      wrongAnswer('C6', `client ${client} reads ${value} of key ${key} at ${revision}: ${right}`);
    }
  }

  #answer(revision: number): void {
    if (revision > this.answered) this.answered = revision;
  }
}
