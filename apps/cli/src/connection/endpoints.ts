/**
 * The cluster as a command line sees it: some endpoints, tried one after the other until one answers.
 *
 * A request that may have been received is sent again only if it changes nothing twice (the table of
 * methods says so); one that never left is always tried at the next endpoint.
 *
 * A user logs in once, before the first request. A token that a member no longer takes (it was idle for long,
 * or users were changed meanwhile) is replaced once for each request: such a request was refused, not begun.
 */
import type { GrpcChannel, GrpcStream } from '@conclave/grpc';
import type { ClusterConnection } from '@conclave/migration/online';
import { Client, ClientError, type RequestOptions } from '@conclave/sdk';
import type { MethodDescriptor } from '@conclave/wire';
import { LoginError, failureText } from '../subcommand/errors.js';
import type { Connection } from './connection-settings.js';
import { ObservedChannel } from '../hints/failure-log.js';
import { askSecret } from '../terminal/secret-input.js';

/** Returns true if the request may succeed at another endpoint or at a later time. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof ClientError && (error.code === 'unavailable' || error.code === 'timeout');
}

export class Endpoints implements ClusterConnection {
  readonly #connection: Connection;
  readonly #channels = new Map<string, GrpcChannel>();
  readonly #client: Client;

  constructor(connection: Connection) {
    this.#connection = connection;
    const { endpoints, login, token, commandTimeoutMs } = connection;
    let password = login?.password ?? null;
    this.#client = new Client({
      endpoints,
      dial: (url) => this.#channel(url),
      timeoutMs: commandTimeoutMs,
      maxAttemptsPerEndpoint: 1,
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
    this.#client.setEndpoints(urls);
  }

  /** The channel to one endpoint; this object closes it. */
  #channel(url: string): GrpcChannel {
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

  /** Sends a request to one endpoint. Rejects with a `ClientError` or a `LoginError`. */
  askAt<Q, R>(
    url: string,
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    return this.ask(method, request, { ...options, endpoint: url });
  }

  /** Tries each endpoint in turn. Rejects with the last `ClientError`, or a `LoginError`. */
  async ask<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    return (await this.client()).request(method, request, options);
  }

  /** Calls a server-streaming RPC. Throws a `ClientError` or a `LoginError`. */
  async *requestStream<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions,
  ): AsyncGenerator<R, void> {
    yield* (await this.client()).requestStream(method, request, options);
  }

  /** Opens a bidirectional stream, which the client library has no method for. */
  async openStream(url: string, method: string): Promise<GrpcStream> {
    const metadata = await (await this.client()).credentials();
    return this.#channel(url).stream(method, { metadata });
  }

  /** Logs in if necessary, and returns the client. Rejects with a `LoginError`. */
  async client(): Promise<Client> {
    try {
      await this.#client.credentials();
      return this.#client;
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
