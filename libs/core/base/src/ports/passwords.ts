/**
 * Password hashing. Each operation deliberately takes about 100 ms of CPU, so it runs off the event
 * loop with limited concurrency, and excess requests are rejected.
 */
export type PasswordError =
  /** The queue is full. */
  | 'busy'
  /** bcrypt would ignore everything after 72 bytes. */
  | 'too-long'
  /** Hashing is unavailable. The log has the reason. */
  | 'broken';

export interface Passwords {
  /** Whether a password is waiting for a thread. */
  readonly hasBacklog?: boolean;
  /** The verified passwords, as a `Cache` of `@conclave/memory`. */
  readonly cache?: {
    readonly bytes: number;
    readonly plannedBytes: number;
    resize(bytesMax: number): void;
  };
  /**
   * Computes a bcrypt hash. Calls `done` once and asynchronously, unless the returned function
   * cancels it first. `requestBytes` is the memory that the caller holds while it waits.
   */
  hash(
    password: string,
    done: (error: PasswordError | null, hash: string) => void,
    requestBytes?: number,
  ): () => void;
  /** Checks `password` against `hash`, which may be any string. */
  verify(
    password: string,
    hash: string,
    done: (error: PasswordError | null, matches: boolean) => void,
    requestBytes?: number,
  ): () => void;
}
