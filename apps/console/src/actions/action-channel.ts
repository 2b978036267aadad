/**
 * Carries the calls of one action over the session's connection. It sees every attempt, including the
 * SDK's retries, so it can stop them and report whether a write has left the browser.
 *
 * Invariant: after `stop`, no call is sent. A write that was already sent runs to its end.
 */
import {
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
} from '@conclave/base';
import { ClientError, type ClosableChannel } from '@conclave/sdk';
import { isIdempotent } from '@conclave/wire';

/** `unknown` means that a write was sent, and got no response. */
export type WriteEffect = 'none' | 'applied' | 'unknown';

interface Attempt {
  readonly isWrite: boolean;
  readonly events: ClientCallEvents;
  call: ClientCall | null;
}

export class ActionChannel implements ClosableChannel {
  effect: WriteEffect = 'none';
  /** A write has been sent and has ended, with any result. */
  hasWritten = false;
  readonly #connection: Channel;
  readonly #attempts = new Set<Attempt>();
  #isStopped = false;

  constructor(connection: Channel) {
    this.#connection = connection;
  }

  get isWriting(): boolean {
    return [...this.#attempts].some(({ isWrite }) => isWrite);
  }

  /** Throws after `stop`, which fails the request without a retry. */
  open(
    path: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    if (this.#isStopped) throw new ClientError('cancelled', 'canceled', { origin: 'unsent' });
    const [, service = '', name = ''] = path.split('/');
    const attempt: Attempt = { isWrite: !isIdempotent({ service, name }), events, call: null };
    const isRetry = this.effect === 'unknown';
    this.#attempts.add(attempt);
    attempt.call = this.#connection.open(path, metadata, timeoutMs, {
      message: (bytes) => events.message(bytes),
      drained: () => events.drained(),
      ended: (code, text, origin = 'handler') => {
        this.#attempts.delete(attempt);
        if (attempt.isWrite) this.#record(code, origin, isRetry);
        events.ended(code, text, origin);
      },
    });
    return attempt.call;
  }

  /** Ends the reads, and the writes that are still waiting for a connection. */
  stop(): void {
    this.#isStopped = true;
    for (const attempt of this.#attempts) {
      if (attempt.isWrite && attempt.call?.isHeld !== true) continue;
      this.#attempts.delete(attempt);
      attempt.call?.cancel();
      attempt.events.ended(Status.CANCELLED, 'canceled', 'unsent');
    }
  }

  /** The connection belongs to the session, and stays open. */
  close(): void {
    this.stop();
  }

  #record(code: StatusCode, origin: EndOrigin, isRetry: boolean): void {
    if (origin === 'unsent') return;
    this.hasWritten = true;
    if (code === Status.UNAVAILABLE || code === Status.DEADLINE_EXCEEDED) this.effect = 'unknown';
    else if (code === Status.OK && (isRetry || this.effect === 'none')) this.effect = 'applied';
  }
}
