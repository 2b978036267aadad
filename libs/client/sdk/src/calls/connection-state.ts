/**
 * Whether the client can reach the cluster, and the events that report changes. The state is derived from
 * the outcome of calls, so a client without requests, watches or leases does not notice an outage.
 */
import { ClientError } from '../client-error.js';

/** The events of `client.on()`, and the argument that each passes to its listeners. */
export interface ClientEvents {
  /** An endpoint responded, for the first time or after `disconnected`. */
  readonly connected: { readonly endpoint: string };
  /**
   * The endpoint in use is unreachable or cannot serve requests. It is emitted once per outage, and not
   * for `close()`. Calls keep retrying on all endpoints.
   */
  readonly disconnected: { readonly endpoint: string; readonly error: ClientError };
  /** Responses now come from another endpoint. */
  readonly endpointChanged: { readonly endpoint: string; readonly previous: string };
}

/** A destination for log messages, such as `console` or a pino or winston logger. */
export interface Logger {
  info(message: string): void;
  warn(message: string): void;
}

export type Listener<Name extends keyof ClientEvents> = (event: ClientEvents[Name]) => void;

export class ConnectionState {
  isConnected = false;
  /** The error that began the current outage. */
  outage: ClientError | null = null;
  /** The endpoint that responded last. */
  #endpoint: string | null = null;
  #isClosed = false;
  readonly #logger: Logger | undefined;
  readonly #listeners: { readonly [Name in keyof ClientEvents]: Set<Listener<Name>> } = {
    connected: new Set(),
    disconnected: new Set(),
    endpointChanged: new Set(),
  };

  constructor(logger: Logger | undefined) {
    this.#logger = logger;
  }

  listeners<Name extends keyof ClientEvents>(name: Name): Set<Listener<Name>> {
    if (Object.hasOwn(this.#listeners, name)) return this.#listeners[name];
    const names = Object.keys(this.#listeners).join(', ');
    throw new ClientError('invalid-argument', `unknown event "${name}"; use one of ${names}`);
  }

  responded(endpoint: string): void {
    if (this.#isClosed) return;
    const previous = this.#endpoint ?? endpoint;
    this.#endpoint = endpoint;
    if (previous !== endpoint) {
      this.log('info', `switched from ${previous} to ${endpoint}`);
      this.#emit('endpointChanged', { endpoint, previous });
    }
    if (this.isConnected) return;
    this.isConnected = true;
    this.outage = null;
    this.log('info', `connected to ${endpoint}`);
    this.#emit('connected', { endpoint });
  }

  failed(endpoint: string, error: ClientError): void {
    if (this.#isClosed || this.outage !== null || (this.#endpoint ?? endpoint) !== endpoint) return;
    this.isConnected = false;
    this.outage = error;
    this.log('warn', `${endpoint} is unavailable: ${error.message}`);
    this.#emit('disconnected', { endpoint, error });
  }

  close(): void {
    this.#isClosed = true;
    this.isConnected = false;
  }

  log(level: keyof Logger, message: string): void {
    const logger = this.#logger;
    if (logger !== undefined) queueMicrotask(() => logger[level](`@conclave/client: ${message}`));
  }

  /** Listeners run later, so one that throws or calls the client cannot interrupt a state change. */
  #emit<Name extends keyof ClientEvents>(name: Name, event: ClientEvents[Name]): void {
    const listeners = this.listeners(name);
    for (const listener of listeners) {
      queueMicrotask(() => {
        if (listeners.has(listener)) listener(event);
      });
    }
  }
}
