/**
 * Linearizable reads that need nothing but their confirmation. Those of one turn are one read of the replica,
 * whatever connections they came by: who waits costs a place in a list.
 */
import type { ReadRound, ReplicaErrorCode, ReplicaView } from '@conclave/replica';

export interface Reader {
  /** Not null: the state may not be read. `round`: when that was known, for those that turn out slow. */
  confirmed(error: ReplicaErrorCode | null, round: ReadRound | null): void;
}

export class SharedReads {
  readonly #replica: ReplicaView;
  readonly #timeoutMs: number;
  #readers: Reader[] = [];
  /** `readRounds` when they began to gather; -1: they are not waiting any more. */
  #round = -1;

  constructor(replica: ReplicaView, timeoutMs: number) {
    this.#replica = replica;
    this.#timeoutMs = timeoutMs;
  }

  add(reader: Reader): void {
    const replica = this.#replica;
    const { timeline } = replica;
    if (this.#round === timeline.readRounds) {
      this.#readers.push(reader);
      return;
    }
    const readers = [reader];
    this.#readers = readers;
    this.#round = timeline.readRounds;
    replica.linearizableRead(this.#timeoutMs, (error) => {
      if (this.#readers === readers) this.#round = -1;
      const round = timeline.readRound;
      for (const waiting of readers) waiting.confirmed(error, round);
    });
  }
}
