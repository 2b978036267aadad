/**
 * Sends requests to a cluster of which some endpoints are known: what every other part of this room asks by.
 *
 * A request whose answer is missing goes to the next endpoint if it was certainly not received, or if doing
 * it twice is doing it once (`repeat` in the table of methods). After a round without an answer it waits a little,
 * longer each time and by chance, until its time is over.
 */
import { EMPTY_METADATA, type Metadata } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import { ClientError } from '../client-error.js';
import type { Channels } from './channels.js';
import { Credentials } from './credentials.js';
import { SingleRequest } from './single-request.js';
import { traceContext } from './trace-context.js';

export interface RequestOptions {
  /** Gives the request up; the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for all tries together; `Infinity`: as long as it takes. */
  readonly timeoutMs?: number | undefined;
  /** Asks this one alone, a URL of the endpoints; default: whoever answers. */
  readonly endpoint?: string | undefined;
  /** Sent along, with lower-case names. */
  readonly metadata?: Metadata | undefined;
}

export interface CallerSettings {
  readonly timeoutMs: number;
  /** How often all endpoints are tried; by default until the time is over. */
  readonly maxAttemptsPerEndpoint: number;
  /** Asked for each request: what goes along with it. */
  readonly metadata: (() => Readonly<Record<string, string>>) | null;
  /** Gives a token; null: nobody logs in. */
  readonly logIn: ((caller: Caller) => Promise<string>) | null;
}

/** What the caller's own parts say of a request. */
export interface AskTraits {
  /** It is sent without a token. */
  readonly isAnonymous?: boolean;
  /** Other than the table of methods has it: this one may be sent again, or not. */
  readonly isRepeatable?: boolean;
}

const NO_OPTIONS: RequestOptions & AskTraits = Object.freeze({});

export class Caller {
  readonly channels: Channels;
  readonly settings: CallerSettings;
  readonly credentials: Credentials;
  /** Told when the client is closed. */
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

  /** One message there, one back. Rejects with a `ClientError`, or with the reason of the signal. */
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

  /** Besides what shows who asks: the trace, what the program adds, and `given`. */
  metadataOf(given = EMPTY_METADATA): Metadata {
    const trace = traceContext();
    const added = this.settings.metadata?.() ?? null;
    if (trace === null && added === null && given.size === 0) return given;
    // A copy: the program may use its map for something else before this has left.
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
