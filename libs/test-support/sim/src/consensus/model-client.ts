/**
 * A model client has a session and one operation at a time. After a timeout, it retries with the
 * same sequence number, possibly at another member. Responses bypass the network.
 */
import type { Random } from '@conclave/base';
import { type Command, Op } from './command.js';
import type { RequestRecord } from './checkers/history-checker.js';
import type { Knobs } from './raft-scenario.js';

/** A client operation, across all of its attempts. */
export interface Operation {
  readonly command: Command;
  readonly request: RequestRecord;
  readonly read: boolean;
  /** Whether it increments the revision if it succeeds. */
  readonly writes: boolean;
}

/** The cluster's progress when an operation starts. */
export interface ClusterProgress {
  readonly highestSeen: number;
  readonly commit: number;
  readonly revision: number;
}

/** After this many attempts, the client abandons the operation and its outcome is unknown. */
const ATTEMPTS_MAX = 12;

export class ModelClient {
  readonly id: number;
  readonly #knobs: Knobs;
  readonly #random: Random;
  #sequence = 0;
  operation: Operation | null = null;
  /** The slot that received the last attempt, or 0. */
  target = 0;
  attempts = 0;
  /** Incremented to invalidate the timers of earlier attempts. */
  timerGeneration = 0;

  constructor(id: number, knobs: Knobs, random: Random) {
    this.id = id;
    this.#knobs = knobs;
    this.#random = random;
  }

  get exhausted(): boolean {
    return this.attempts >= ATTEMPTS_MAX;
  }

  /** Starts the next operation, which is a read with probability `readShare`. */
  begin(progress: ClusterProgress, readShare: number): Operation {
    const k = this.#knobs;
    const r = this.#random;
    const read = r.chance(readShare);
    const key = r.below(k.keys);
    const request = {
      client: this.id,
      sequence: read ? 0 : ++this.#sequence,
      key,
      highestSeenBefore: progress.highestSeen,
      commitBefore: progress.commit,
    };
    const op = read ? Op.PUT : r.pick(OPS);
    const command = {
      op,
      client: this.id,
      sequence: request.sequence,
      key,
      value: this.#value(op, progress),
      expected: op === Op.CAS ? Math.max(0, progress.revision - r.below(4)) : 0,
    };
    this.operation = { command, request, read, writes: op !== Op.COMPACT };
    this.attempts = 0;
    return this.operation;
  }

  /** Prepares a retry. A read counts as a new request; a write is unchanged. */
  retry(progress: ClusterProgress): Operation {
    const operation = this.operation as Operation;
    if (!operation.read) return operation;
    const request = {
      ...operation.request,
      highestSeenBefore: progress.highestSeen,
      commitBefore: progress.commit,
    };
    this.operation = { ...operation, request };
    return this.operation;
  }

  #value(op: Op, progress: ClusterProgress): number {
    if (op === Op.ADD) return 1;
    if (op === Op.COMPACT) return Math.max(1, progress.revision - this.#random.below(20));
    return (this.id << 16) | (this.#sequence & 0xffff);
  }

  /** Picks the member to contact: usually the leader, and sometimes a random one. */
  choose(leader: number, members: readonly number[]): number {
    if (leader !== 0 && this.attempts < 3 && this.#random.chance(0.7)) return leader;
    return this.#random.pick(members);
  }

  padding(): number {
    return this.#knobs.paddingMax === 0 ? 0 : this.#random.below(this.#knobs.paddingMax);
  }

  /** Returns the pause before the next operation, in microseconds. */
  thinkUs(): number {
    return 1 + this.#random.below(2 * this.#knobs.thinkMs * 1_000);
  }
}

/** Repetitions act as weights. */
const OPS: readonly Op[] = [
  Op.PUT,
  Op.PUT,
  Op.PUT,
  Op.PUT,
  Op.ADD,
  Op.ADD,
  Op.DELETE,
  Op.CAS,
  Op.CAS,
  Op.COMPACT,
];
