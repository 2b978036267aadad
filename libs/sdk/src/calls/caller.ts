/**
 * The request layer that every other part of the client uses: endpoints, credentials and shutdown.
 * `single-request.ts` has the retry policy.
 */
import { EMPTY_METADATA, type Metadata } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import { ClientError } from '../client-error.js';
import type { Channels } from './channels.js';
import { Credentials } from './credentials.js';
import { SingleRequest } from './single-request.js';
import { traceContext } from './trace-context.js';

/** Options for a single request. */
export interface RequestOptions {
  /**
   * Cancels the request. The promise rejects with the signal's reason. A cancelled write may still be
   * applied.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout including retries, in milliseconds; `Infinity` disables it. Default: the client's
   * `timeoutMs`, and no timeout for streaming calls.
   */
  readonly timeoutMs?: number | undefined;
  /** Sends the request only to this endpoint, a URL from `client.endpoints`. Default: any endpoint. */
  readonly endpoint?: string | undefined;
  /** Metadata (headers) to send with the request. Names are lower-case. */
  readonly metadata?: Metadata | undefined;
}

export interface CallerSettings {
  readonly timeoutMs: number;
  readonly maxAttemptsPerEndpoint: number;
  readonly metadata: (() => Readonly<Record<string, string>>) | null;
  /** Obtains a token. Null for an anonymous client. */
  readonly logIn: ((caller: Caller) => Promise<string>) | null;
}

/** Request settings that are not part of the public API. */
export interface AskTraits {
  /** Sends the request without a token. */
  readonly isAnonymous?: boolean;
  /** Overrides whether the method table considers the request safe to repeat. */
  readonly isRepeatable?: boolean;
  /** Overrides the client's setting. */
  readonly maxAttemptsPerEndpoint?: number;
}

const NO_OPTIONS: RequestOptions & AskTraits = Object.freeze({});

export class Caller {
  readonly channels: Channels;
  readonly settings: CallerSettings;
  readonly credentials: Credentials;
  /** Called when the client is closed. */
  readonly closers = new Set<() => void>();
  /** Why the latest attempt to reach the cluster failed; null once a server responds. */
  lastFailure: ClientError | null = null;
  #isClosed = false;

  constructor(channels: Channels, settings: CallerSettings) {
    this.channels = channels;
    this.settings = settings;
    const { logIn } = settings;
    this.credentials = new Credentials(logIn === null ? null : () => logIn(this));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Makes a unary call. Rejects with a `ClientError` or with the signal's reason. */
  ask<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions = NO_OPTIONS,
    traits: AskTraits = NO_OPTIONS,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      new SingleRequest(this, method, message, options, traits, resolve, reject).begin();
    });
  }

  /**
   * Merges the trace context, the application's metadata and `extra`. Credentials are added later.
   */
  metadataOf(given = EMPTY_METADATA): Metadata {
    const trace = traceContext();
    const added = this.settings.metadata?.() ?? null;
    if (trace === null && added === null && given.size === 0) return given;
    // Copy, because the application may modify its map before the request is sent.
    return new Map([...Object.entries({ ...trace, ...added }), ...given]);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const close of this.closers) close();
    this.channels.close();
  }
}

export function closedError(): ClientError {
  return new ClientError('closed', 'the client is closed');
}
