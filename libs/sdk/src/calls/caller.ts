/**
 * The request layer that every other part of the client uses: endpoints, credentials and shutdown.
 * `unary-request.ts` has the retry policy.
 */
import { EMPTY_METADATA, type Metadata } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import type { ClientError } from '../client-error.js';
import type { Channels } from './channels.js';
import { Credentials } from './credentials.js';
import type { InternalRequestOptions, RequestOptions } from './request-options.js';
import { UnaryRequest } from './unary-request.js';
import { traceContext } from './trace-context.js';

export interface CallerSettings {
  readonly timeoutMs: number;
  readonly maxAttemptsPerEndpoint: number;
  readonly metadata: (() => Readonly<Record<string, string>>) | null;
  /** Obtains a token. Null for an anonymous client. */
  readonly logIn: ((caller: Caller) => Promise<string>) | null;
}

const NO_OPTIONS: RequestOptions & InternalRequestOptions = Object.freeze({});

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
  call<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Q,
    options: RequestOptions = NO_OPTIONS,
    internalOptions: InternalRequestOptions = NO_OPTIONS,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      new UnaryRequest(this, method, message, options, internalOptions, resolve, reject).start();
    });
  }

  /**
   * Merges the trace context, the application's metadata and `extra`. Credentials are added later.
   */
  metadataOf(extra = EMPTY_METADATA): Metadata {
    const trace = traceContext();
    const configured = this.settings.metadata?.() ?? null;
    if (trace === null && configured === null && extra.size === 0) return extra;
    // Copy, because the application may modify its map before the request is sent.
    return new Map([...Object.entries({ ...trace, ...configured }), ...extra]);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const close of this.closers) close();
    this.channels.close();
  }
}
