/**
 * The request layer that every other part of the client uses: endpoints, credentials and shutdown.
 * `UnaryRequest` has the retry policy.
 */
import { EMPTY_METADATA, type Metadata } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import type { ClientError } from '../client-error.js';
import type { Channels } from './channels.js';
import { ConnectionState, type Logger } from './connection-state.js';
import { Credentials } from './credentials.js';
import { IdleDisconnect } from './idle-disconnect.js';
import { Liveness } from './liveness.js';
import { OwnWrites } from './own-writes.js';
import type { InternalRequestOptions, RequestOptions } from './request-options.js';
import { UnaryRequest } from './unary-request.js';
import { WriteIds } from './write-ids.js';

export interface CallerSettings {
  readonly timeoutMs: number;
  readonly maxAttemptsPerEndpoint: number;
  readonly exactlyOnce: boolean;
  readonly metadata: (() => Metadata) | null;
  readonly logger?: Logger | undefined;
  /** Obtains a token. Null for an anonymous client. */
  readonly logIn: ((caller: Caller) => Promise<string>) | null;
  /** The application supplies the password for each login. */
  readonly canPasswordChange?: boolean;
}

const NO_OPTIONS: RequestOptions & InternalRequestOptions = Object.freeze({});

export class Caller {
  readonly channels: Channels;
  readonly settings: CallerSettings;
  readonly credentials: Credentials;
  readonly state: ConnectionState;
  readonly liveness: Liveness;
  readonly writeIds: WriteIds | null;
  readonly ownWrites = new OwnWrites();
  readonly idle = new IdleDisconnect(() => this.channels.reset());
  /** Called when the client is closed. */
  readonly closers = new Set<() => void>();
  /** Why the latest attempt to reach the cluster failed; null once a server responds. */
  lastFailure: ClientError | null = null;
  /** The number of unary requests so far. */
  requests = 0;
  /** The position of the latest write among them. */
  lastWrite = -1;
  #isClosed = false;

  constructor(channels: Channels, settings: CallerSettings) {
    this.channels = channels;
    this.settings = settings;
    this.state = new ConnectionState(settings.logger);
    this.liveness = new Liveness(channels, this.state, settings.timeoutMs);
    this.writeIds = settings.exactlyOnce ? new WriteIds() : null;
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
    let isStarted = false;
    const result = new Promise<R>((resolve, reject) => {
      new UnaryRequest(this, method, message, options, internalOptions, resolve, reject).start();
      isStarted = options.signal?.aborted !== true;
    });
    if (isStarted) this.ownWrites.observe(method, message, result);
    return result;
  }

  /**
   * Merges the trace context, the application's metadata and `extra`. Credentials are added later.
   */
  metadataOf(extra = EMPTY_METADATA): Metadata {
    const trace = traceContext();
    const configured = this.settings.metadata?.() ?? null;
    if (trace === null && configured === null && extra.size === 0) return extra;
    return new Map([...Object.entries(trace ?? {}), ...(configured ?? []), ...extra]);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.state.close();
    this.liveness.close();
    for (const close of this.closers) close();
    this.channels.close();
  }
}

/**
 * Propagates the application's OpenTelemetry trace context. The OpenTelemetry API registers itself
 * under a global symbol, so the client needs no dependency on it.
 */
interface OpenTelemetryGlobal {
  readonly context?: { active(): unknown };
  readonly propagation?: {
    inject(context: unknown, carrier: Record<string, string>, setter: typeof SETTER): void;
  };
}

const API = Symbol.for('opentelemetry.js.api.1');
const SETTER = Object.freeze({
  set(carrier: Record<string, string>, name: string, value: string): void {
    carrier[name.toLowerCase()] = value;
  },
});

/** Returns `traceparent` and related headers, or null if no trace is active. */
export function traceContext(): Readonly<Record<string, string>> | null {
  const api = (globalThis as { [API]?: OpenTelemetryGlobal })[API];
  if (api?.context === undefined || api.propagation === undefined) return null;
  const carrier: Record<string, string> = {};
  api.propagation.inject(api.context.active(), carrier, SETTER);
  return Object.keys(carrier).length === 0 ? null : carrier;
}
