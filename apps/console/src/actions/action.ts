/**
 * One confirmed change, which the user can cancel. It has its own SDK client, so cancellation covers every
 * request and retry, whichever code makes it.
 */
import type { Channel } from '@conclave/base';
import { Client, ClientError, type User } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { ClusterService } from '@conclave/wire';
import { ActionChannel } from './action-channel.js';

/** `signal` aborts on cancellation. From then on, new requests of `client` fail. */
export type ActionTask<T = unknown> = (client: Client, signal: AbortSignal) => Promise<T>;

/** What a canceled action has done. */
export type CanceledOutcome =
  | { readonly type: 'unsent' | 'applied' | 'incomplete' | 'unknown' }
  | { readonly type: 'rejected'; readonly error: unknown };

export class Action {
  readonly #channel: ActionChannel;
  readonly #client: Client;
  readonly #cancellation = new AbortController();
  #result: Promise<unknown> = Promise.resolve();

  constructor(connection: Channel, user: User | null) {
    this.#channel = new ActionChannel(connection);
    this.#client = new Client({ channel: this.#channel, user, exactlyOnce: true });
  }

  get isCanceled(): boolean {
    return this.#cancellation.signal.aborted;
  }

  /** A write has been sent, and has no response yet. */
  get isWriting(): boolean {
    return this.#channel.isWriting;
  }

  /** Call this once. `validate` runs before the first request, so an outage does not hide its error. */
  run<T>(task: ActionTask<T>, validate?: () => Promise<void>): Promise<T> {
    const result = (validate?.().then(() => this.#awaitQuorum()) ?? this.#awaitQuorum())
      .then(() => task(this.#client, this.#cancellation.signal))
      .finally(() => this.#client.close());
    this.#result = result;
    return result;
  }

  /** Sends nothing more, and resolves once the writes that were already sent have ended. */
  async cancel(): Promise<CanceledOutcome> {
    this.#cancellation.abort();
    this.#channel.stop();
    // This ends the requests that are waiting for a retry.
    if (!this.isWriting) this.#client.close();
    const failure = await this.#result.then(
      () => null,
      (error: unknown) => ({ error }),
    );
    const { effect, hasWritten } = this.#channel;
    if (!hasWritten) return { type: 'unsent' };
    if (effect === 'unknown') return { type: 'unknown' };
    if (failure === null) return { type: effect === 'applied' ? 'applied' : 'unsent' };
    const isAborted = failure.error instanceof DOMException && failure.error.name === 'AbortError';
    if (!isAborted && !isTransient(failure.error, ['cancelled', 'closed']))
      return { type: 'rejected', ...failure };
    return { type: effect === 'applied' ? 'incomplete' : 'unsent' };
  }

  /**
   * A write cannot be recalled from a socket's buffer or from a member without a leader, and would be
   * applied when the outage ends. So a linearizable read tests the path first.
   */
  async #awaitQuorum(): Promise<void> {
    try {
      await this.#client.request(ClusterService.memberList, { linearizable: true });
    } catch (error) {
      if (!(error instanceof ClientError) || !isTransient(error)) throw error;
      throw new ClientError(error.code, error.message, { origin: 'unsent', cause: error });
    }
  }
}
