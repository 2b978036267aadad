/**
 * A connection to a cluster: the client library, configured to behave like etcdctl.
 *
 * A request tries each endpoint once, in order. If it may have been received, it is sent again only
 * if the method is idempotent.
 *
 * The user logs in before the first request, so that a failed login has its own error and exit
 * code. If a member rejects the token, the client logs in again, once per request.
 */
import { trimSecret } from '@conclave/base';
import type { GrpcChannel, GrpcStream } from '@conclave/grpc-client';
import type { ClusterConnection } from '@conclave/migration/online';
import { Client, ClientError, type RequestOptions } from '@conclave/sdk';
import { AuthService, type MethodDescriptor } from '@conclave/wire';
import { ObservedChannel } from '../hints/observed-channel.js';
import { LoginError, failureText } from '../subcommand/errors.js';
import { promptSecret } from '../terminal/standard-input.js';
import { type ConnectionSettings, requiresTls } from './connection-settings.js';
import { ReconnectMonitor } from './reconnect-monitor.js';

export function hasCode(error: unknown, code: ClientError['code']): error is ClientError {
  return error instanceof ClientError && error.code === code;
}

/** Returns true if a member rejected the caller's credentials or permissions. */
export function isRefused(error: unknown): boolean {
  if (!(error instanceof ClientError) || error.origin !== 'handler') return false;
  return ['invalid-argument', 'unauthenticated', 'permission-denied'].includes(error.code);
}

export class Endpoints implements ClusterConnection {
  readonly connection: ConnectionSettings;
  readonly #channels = new Map<string, GrpcChannel>();
  readonly #client: Client;
  readonly #monitor: ReconnectMonitor;
  #isClosed = false;

  /** `warn` receives a line if a stream cannot reconnect. */
  constructor(connection: ConnectionSettings, warn: (text: string) => void = () => undefined) {
    this.connection = connection;
    const { endpoints, login, token, commandTimeoutMs } = connection;
    this.#monitor = new ReconnectMonitor(endpoints.length, warn);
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
          : async () => {
              password ??= promptSecret('Password: ');
              return {
                name: login.name,
                password: await this.#choosePassword(login.name, password),
              };
            },
    });
    // The client would otherwise start at a random endpoint.
    this.use(endpoints);
  }

  /**
   * A password from a file or a Kubernetes Secret may have a byte order mark or a line break, which members
   * ignore in `--root-password-file`. A user may also have been created with them, so both forms are tried.
   */
  async #choosePassword(name: string, given: string): Promise<string> {
    const password = trimSecret(given);
    if (password === given) return given;
    const anonymous = new Endpoints({ ...this.connection, endpoints: this.urls, login: null });
    try {
      await anonymous.request(AuthService.authenticate, { name, password });
      return password;
    } catch (error) {
      return isRefused(error) ? given : password;
    } finally {
      anonymous.close();
    }
  }

  get urls(): readonly string[] {
    return this.#client.endpoints;
  }

  /** The endpoint that responded last, or initially the first one. */
  get current(): string {
    return this.#client.endpoint;
  }

  /** Replaces the endpoints. The next request starts at the first one. */
  use(urls: readonly string[]): void {
    this.#client.setEndpoints(urls);
  }

  /** Returns the channel to an endpoint. It records failures for the hints. */
  #channel(url: string): GrpcChannel {
    const known = this.#channels.get(url);
    if (known !== undefined) return known;
    const { tls, dialTimeoutMs, responseBytesMax } = this.connection;
    const host = new URL(url).hostname.replace(/^\[|\]$/g, '');
    const options = {
      connectTimeoutMs: dialTimeoutMs,
      ...(tls === null ? {} : { tls: tls.dialOptions(host) }),
      ...(responseBytesMax === undefined ? {} : { messageBytesMax: responseBytesMax }),
    };
    // The member list can have `http` URLs, which must not receive the credentials either.
    const target = requiresTls(this.connection) ? url.replace(/^http:/i, 'https:') : url;
    const channel = new ObservedChannel(target, options, this.connection, this.#monitor);
    // A stream can be opened after `close`, and its connection would keep the process alive.
    if (this.#isClosed) channel.close();
    this.#channels.set(url, channel);
    return channel;
  }

  /** Sends a request to one endpoint. Rejects with a `ClientError` or a `LoginError`. */
  requestAt<Q, R>(
    url: string,
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    return this.request(method, request, { ...options, endpoint: url });
  }

  /** Tries each endpoint in turn. Rejects with the last `ClientError`, or a `LoginError`. */
  async request<Q, R>(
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
    this.#isClosed = true;
    this.#client.close();
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }
}
