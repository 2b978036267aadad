/**
 * The cluster as a command line sees it: some endpoints, tried one after the other until one answers.
 *
 * A request that may have been received is sent again only if it changes nothing twice (the table of
 * methods says so); one that never left is always tried at the next endpoint.
 *
 * A user logs in once, before the first request. A token that a member no longer takes (it was idle for long,
 * or users were changed meanwhile) is replaced once for each request: such a request was refused, not begun.
 */
import { type Metadata, Status } from '@conclave/base';
import { GrpcCallError, type GrpcChannel, type GrpcStream } from '@conclave/grpc';
import { Client, ClientError } from '@conclave/sdk';
import type { MethodDescriptor } from '@conclave/wire';
import type { Connection } from './connection.js';
import { ObservedChannel } from './hints/failure-log.js';
import { askSecret } from './secret-input.js';

export interface AskOptions {
  /** Milliseconds; the connection's command timeout by default. */
  readonly timeoutMs?: number;
  /** Besides what shows who asks. */
  readonly metadata?: Metadata;
  /** Ends the request, and the call rejects with its reason. */
  readonly signal?: AbortSignal;
}

/** The user could not log in; the message is the server's. */
export class LoginError extends Error {}

/** How a failed request is shown: the server's own words. */
export function failureText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export class Endpoints {
  readonly #connection: Connection;
  readonly #channels = new Map<string, GrpcChannel>();
  readonly #client: Client;

  constructor(connection: Connection) {
    this.#connection = connection;
    const { endpoints, login, token, commandTimeoutMs } = connection;
    let password = login?.password ?? null;
    this.#client = new Client({
      endpoints,
      dial: (url) => this.channel(url),
      timeoutMs: commandTimeoutMs,
      roundsMax: 1,
      token,
      user:
        login === null
          ? null
          : () => ({ name: login.name, password: (password ??= askSecret('Password: ')) }),
    });
    // By itself a client begins at any of them.
    this.use(endpoints);
  }

  get urls(): readonly string[] {
    return this.#client.endpoints;
  }

  /** Where the last request went well; before that, the first. */
  get current(): string {
    return this.#client.endpoint;
  }

  /** From here on asks at these; what they are asked first is the first one. */
  use(urls: readonly string[]): void {
    this.#client.useEndpoints(urls);
  }

  /** The channel to one endpoint; this object closes it. */
  channel(url: string): GrpcChannel {
    const known = this.#channels.get(url);
    if (known !== undefined) return known;
    const { tls, dialTimeoutMs, answerBytesMax } = this.#connection;
    const host = new URL(url).hostname.replace(/^\[|\]$/g, '');
    const options = {
      connectTimeoutMs: dialTimeoutMs,
      ...(tls === null ? {} : { tls: tls.dialOptions(host) }),
      ...(answerBytesMax === undefined ? {} : { messageBytesMax: answerBytesMax }),
    };
    const channel = new ObservedChannel(url, options, this.#connection);
    this.#channels.set(url, channel);
    return channel;
  }

  /** Asks one endpoint. Rejects with a `GrpcCallError`, or a `LoginError`. */
  askAt<Q, R>(
    url: string,
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: AskOptions = {},
  ): Promise<R> {
    return this.#asked(() => this.#client.request(method, request, { ...options, endpoint: url }));
  }

  /** Asks whoever answers. Rejects with the last `GrpcCallError`, or a `LoginError`. */
  ask<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: AskOptions = {},
  ): Promise<R> {
    return this.#asked(() => this.#client.request(method, request, options));
  }

  /** A stream at one endpoint. Rejects with a `LoginError`. */
  async stream(url: string, method: string, metadata: Metadata): Promise<GrpcStream> {
    const all = new Map([...metadata, ...(await this.#loggedIn())]);
    return this.channel(url).stream(method, { metadata: all });
  }

  async #asked<R>(ask: () => Promise<R>): Promise<R> {
    await this.#loggedIn();
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      throw new GrpcCallError(error.status ?? Status.UNKNOWN, error.message, error.origin);
    }
  }

  /** Where authentication is off, whoever asks is nobody, as for etcdctl. */
  async #loggedIn(): Promise<Metadata> {
    try {
      return await this.#client.credentials();
    } catch (error) {
      throw new LoginError(failureText(error));
    }
  }

  close(): void {
    this.#client.close();
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }
}
