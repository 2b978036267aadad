/**
 * Combines the linearizable reads of one event-loop iteration, from all connections, into one
 * request to the replica. A waiting read costs only an array element.
 */
import type { ReadRound, ReplicaErrorCode, ReplicaView } from '@conclave/replica';

/** The replica limits the number of batches, so this bounds the number of waiting readers. */
const BATCH_READERS_MAX = 256;

/**
 * Receives a batch of readers. If `error` is null, the local state may be read. `round` holds the
 * timing of the confirmation, for the slow-request log.
 */
export type ReadsConfirmed<Reader> = (
  readers: readonly Reader[],
  error: ReplicaErrorCode | null,
  round: ReadRound | null,
) => void;

export class SharedReads<Reader> {
  readonly #replica: ReplicaView;
  readonly #timeoutMs: number;
  readonly #confirmed: ReadsConfirmed<Reader>;
  /** The batch that can still be joined, if `#round` is current. */
  #readers: Reader[] | null = null;
  /** The value of `timeline.readRounds` when that batch began. It changes with each ReadIndex. */
  #round = 0;

  constructor(replica: ReplicaView, timeoutMs: number, confirmed: ReadsConfirmed<Reader>) {
    this.#replica = replica;
    this.#timeoutMs = timeoutMs;
    this.#confirmed = confirmed;
  }

  add(reader: Reader): void {
    const { timeline } = this.#replica;
    const open = this.#round === timeline.readRounds ? this.#readers : null;
    if (open !== null && open.length < BATCH_READERS_MAX) {
      open.push(reader);
      return;
    }
    const readers = [reader];
    this.#readers = readers;
    this.#round = timeline.readRounds;
    this.#replica.linearizableRead(this.#timeoutMs, (error) => {
      if (this.#readers === readers) this.#readers = null;
      this.#confirmed(readers, error, timeline.readRound);
    });
  }
}
