import type { Channel, Metadata } from '@conclave/base';
import { AuthService, type MethodDescriptor, WatchCreateRequest } from '@conclave/wire';
import { Auth } from './admin/auth.js';
import { Cluster } from './admin/cluster.js';
import { Maintenance } from './admin/maintenance.js';
import { offAbort, onAbort } from './calls/abort.js';
import { Caller, type CallerSettings } from './calls/caller.js';
import { Channels, type Dial } from './calls/channels.js';
import type { ClientEvents, Logger } from './calls/connection-state.js';
import type { User } from './calls/credentials.js';
import { type RequestMetadata, toMetadata } from './calls/metadata.js';
import type { RequestOptions } from './calls/request-options.js';
import { streamResponses } from './calls/response-stream.js';
import { Scope } from './calls/scope.js';
import { ClientError } from './client-error.js';
import { type TlsOptions, checkPem, schemeFor } from './dial/dial-options.js';
import { dialWith } from './dial/platform.js';
import { dispose } from './disposal.js';
import { type Key, type KeyRange, KeySpace } from './key-space.js';
import { Kv } from './kv.js';
import type { Lease } from './lease/lease.js';
import { type LeaseOptions, Leases } from './lease/leases.js';
import { warnAboutUnknownOptions, warnOnce } from './usage-warnings.js';
import { LeasePool } from './recipes/lease-pool.js';
import type { RecipeClient } from './recipes/recipe-client.js';
import { Recipes } from './recipes/recipes.js';
import { RawWatch, type RawWatchOptions } from './watch/raw-watch.js';
import { WatchHub } from './watch/watch-hub.js';
import { Watch, type WatchOptions } from './watch/watch.js';

/** Options for `new Client()`. */
export interface ClientOptions {
  /**
   * The servers of one cluster, as an array or a comma-separated string. Each is `host`, `host:port` or
   * a URL. `http://` and `https://` use gRPC; `ws://` and `wss://` use WebSocket. Default:
   * `127.0.0.1:2379`.
   */
  readonly endpoints?: string | readonly string[];
  /** Advanced: an existing connection to use instead of `endpoints`. */
  readonly channel?: Channel;
  /** Advanced: a custom transport to use instead of gRPC and WebSocket. */
  readonly dial?: Dial;
  /**
   * TLS settings for `https://` and `wss://` endpoints. If set, endpoints without a scheme use
   * `https://`, and an `http://` or `ws://` endpoint is an error if `user` or `token` is set.
   */
  readonly tls?: TlsOptions | null | undefined;
  /**
   * The user to authenticate as. A function is called before each login, so it can return a new
   * password. If that comes late, requests fail with code `unauthenticated`, but locks and campaigns
   * continue to wait.
   */
  readonly user?: User | (() => User | Promise<User>) | null | undefined;
  /** An existing authentication token, such as a JWT. Used only if `user` is not set. */
  readonly token?: string | undefined;
  /** Default timeout of a request, including retries, in milliseconds. Default: 5,000. */
  readonly timeoutMs?: number;
  /** Timeout for establishing a connection, in milliseconds. Default: 2,000. */
  readonly dialTimeoutMs?: number;
  /**
   * Interval between gRPC keepalive pings while calls are in flight, in milliseconds. Minimum: 10,000.
   */
  readonly pingIntervalMs?: number;
  /** How many times a request is tried on each endpoint. Default: until its timeout. */
  readonly maxAttemptsPerEndpoint?: number;
  /**
   * Identifies each write, so that it can be repeated on any endpoint if its response is lost. A server that
   * does not support this receives ordinary writes. Default: true, unless `channel` or `dial` is set.
   */
  readonly exactlyOnce?: boolean;
  /** A prefix for all keys; see `Client.namespace()`. */
  readonly prefix?: Key;
  /** Closes the client when it aborts. */
  readonly signal?: AbortSignal;
  /** Metadata (headers) to send with every request. A function is called for each one. */
  readonly metadata?: RequestMetadata | (() => RequestMetadata);
  /**
   * Receives connection changes, lost leases, invalid values and usage warnings. By default, only the
   * last two are logged, with `console.warn`.
   */
  readonly logger?: Logger | undefined;
}

const TIMEOUT_MS = 5_000;
const DIAL_TIMEOUT_MS = 2_000;
const ENDPOINTS_MAX = 100;
const CLIENT_PORT = 2379;
const DEFAULT_ENDPOINT = '127.0.0.1';
/** A program that expects the disposal of a namespace to close the root client would hang silently. */
const ROOT_STAYS_OPEN =
  'a namespace was disposed, but its root client still has watches, locks or leases, which keep the ' +
  'process running; to end them, close the root client';
const CLIENT_OPTIONS = [
  'endpoints',
  'tls',
  'user',
  'token',
  'prefix',
  'timeoutMs',
  'dialTimeoutMs',
  'pingIntervalMs',
  'maxAttemptsPerEndpoint',
  'exactlyOnce',
  'signal',
  'metadata',
  'logger',
  'channel',
  'dial',
];

/**
 * A client for a Conclave or etcd cluster. Create one per process and share it. Call `close()` to let
 * the process exit.
 */
export class Client extends Recipes {
  /** Reads, writes and transactions. */
  readonly kv: Kv;
  /** Lease management. */
  readonly leases: Leases;
  /** Users, roles and permissions. */
  readonly auth: Auth;
  /** Cluster membership. */
  readonly cluster: Cluster;
  /** Member status, alarms, defragmentation and snapshots. */
  readonly maintenance: Maintenance;
  /** @internal */
  readonly leasePool: LeasePool;
  readonly #caller: Caller;
  readonly #space: KeySpace;
  readonly #scope: Scope;
  readonly #hub: WatchHub;
  readonly #isNamespace: boolean;
  /** False for an application's own transport, which may not be able to connect again once closed. */
  readonly #canRedial: boolean;

  /** Accepts options, or just the endpoints. It does not connect until the first request. */
  constructor(options?: string | readonly string[] | ClientOptions);
  /** @internal */
  constructor(options: readonly [], parent: SharedClientState);
  constructor(
    options: string | readonly string[] | ClientOptions = DEFAULT_ENDPOINT,
    parent?: SharedClientState,
  ) {
    super();
    const input: ClientOptions = isEndpoints(options) ? { endpoints: options } : options;
    this.#space =
      parent?.space ?? new KeySpace(input.logger ?? console).withPrefix(input.prefix ?? '');
    this.#caller = parent?.caller ?? createCaller(input, this.#space);
    this.#hub = parent?.hub ?? new WatchHub(this.#caller);
    this.#isNamespace = parent !== undefined;
    this.#canRedial = parent?.canRedial ?? (input.channel ?? input.dial) === undefined;
    this.#scope = new Scope(parent?.scope);
    this.kv = new Kv(this.#caller, this.#space, this.#scope);
    this.leases = new Leases(this.#caller, this.#space, this.#scope);
    this.auth = new Auth(this.#caller, this.#space);
    this.cluster = new Cluster(this.#caller);
    this.maintenance = new Maintenance(this.#caller);
    this.leasePool = new LeasePool(this, parent?.leasePool);
    if (parent === undefined && input.signal !== undefined)
      closeOnAbort(input.signal, this.#caller);
  }

  /** @internal */
  get space(): KeySpace {
    return this.#space;
  }

  /** @internal */
  get caller(): RecipeClient['caller'] & Pick<Caller, 'channels'> {
    return this.#caller;
  }

  /**
   * Returns a client that adds `prefix` to every key that it sends and removes it from every key that
   * it returns. A namespace uses this client's connections and does not need to be closed.
   */
  namespace(prefix: Key): Client {
    const space = this.#space.withPrefix(prefix);
    const { leasePool } = this;
    return new Client([], {
      caller: this.#caller,
      hub: this.#hub,
      leasePool,
      space,
      scope: this.#scope,
      canRedial: this.#canRedial,
    });
  }

  /**
   * Watches a key or a range. Events arrive in revision order, exactly once, across reconnects and
   * leader changes. The loop throws code `compacted` if the revisions that it needs have been
   * compacted.
   *
   *     for await (const { type, entry } of client.watch(prefix('app/'))) console.log(type, entry.key);
   */
  watch(range: Key | KeyRange, options: WatchOptions = {}): Watch {
    const timeoutMs = options.timeoutMs ?? this.#caller.settings.timeoutMs;
    return new Watch(this.#hub, this.#space, this.#scope, range, options, timeoutMs);
  }

  /**
   * Grants a lease and keeps it alive. If this process exits, the lease expires after `ttl` seconds and
   * the keys attached to it are deleted.
   *
   *     const lease = await client.lease({ ttl: 10 });
   *     await client.kv.put('worker/1', 'online', { lease });
   */
  lease(options: LeaseOptions): Promise<Lease> {
    return this.leases.grant(options);
  }

  /**
   * Calls any unary RPC. Keys are sent unchanged, without the prefix of a namespace.
   *
   *     const { header } = await client.request(MaintenanceService.status, {});
   */
  async request<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    return this.#caller.call(method, method.request.create(message), options);
  }

  /** Calls any server-streaming RPC. A slow consumer applies backpressure to the server. */
  requestStream<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Partial<Q>,
    options: RequestOptions = {},
  ): AsyncGenerator<R, void, undefined> {
    return streamResponses(this.#caller, method, method.request.create(message), options);
  }

  /**
   * Calls the Watch RPC and yields its responses. Keys are sent unchanged, without the prefix of a
   * namespace. Like `watch()`, it resumes after the last delivered revision if its endpoint becomes
   * unavailable. Until a server has accepted the watch, `maxAttemptsPerEndpoint` limits the retries.
   */
  requestWatch(request: Partial<WatchCreateRequest>, options: RawWatchOptions = {}): RawWatch {
    const maxAttempts = this.#caller.settings.maxAttemptsPerEndpoint * this.endpoints.length;
    return new RawWatch(this.#hub, WatchCreateRequest.create(request), options, maxAttempts);
  }

  /**
   * Adds a listener for changes of the connection. A namespace shares the listeners of its root client.
   *
   *     client.on('disconnected', ({ error }) => console.warn(error.message));
   */
  on<Name extends keyof ClientEvents>(
    name: Name,
    listener: (event: ClientEvents[Name]) => void,
  ): this {
    this.#caller.state.listeners(name).add(listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof ClientEvents>(
    name: Name,
    listener: (event: ClientEvents[Name]) => void,
  ): this {
    this.#caller.state.listeners(name).delete(listener);
    return this;
  }

  /** True from a `connected` event until `disconnected` or `close()`. */
  get isConnected(): boolean {
    return this.#caller.state.isConnected;
  }

  /** The URLs of all endpoints. */
  get endpoints(): readonly string[] {
    return this.#caller.channels.urls;
  }

  /** The endpoint that the next request tries first, normally the one that responded last. */
  get endpoint(): string {
    return this.endpoints[this.#caller.channels.first] as string;
  }

  /**
   * Replaces the endpoints, and tries the first one first. An endpoint without a scheme uses the
   * current scheme. Calls in flight are not affected. An empty list is ignored.
   */
  setEndpoints(urls: readonly string[]): void {
    if (urls.length === 0) return;
    const scheme = /^\w+(?=:\/\/)/.exec(this.endpoint)?.[0] ?? 'http';
    this.#caller.channels.setUrls(urls.map((url) => normalizeEndpoint(url, scheme)));
  }

  /**
   * Returns the metadata that authenticates this client, for requests made by other means, and logs in
   * first if necessary. The result is empty for an anonymous client.
   */
  credentials(): Promise<Metadata> {
    return this.#caller.credentials.ensureLoggedIn();
  }

  /**
   * Closes the connections, ends watches and stops renewing leases, which then expire after their TTL.
   * New requests reject with code `closed`. On a namespace, it closes the root client and logs a warning.
   */
  close(): void {
    if (this.#isNamespace && !this.#caller.isClosed) {
      warnOnce(
        this.#space.logger,
        'close() on a namespace also closes its root client; close only the root client',
      );
    }
    this.#caller.close();
  }

  /**
   * Closes the client at the end of a `using` block. Disposing a namespace ends only its own watches and
   * lease renewals, and leaves the root client open.
   */
  [dispose](): void {
    if (!this.#isNamespace) return this.close();
    this.#scope.close();
    if (this.#canRedial) this.#caller.idle.schedule();
    this.#scope.checkRootLater((openCount) => {
      if (this.#caller.isClosed || openCount <= this.leasePool.idleCount) return;
      warnOnce(this.#space.logger, ROOT_STAYS_OPEN);
    });
  }
}

/** The state that a namespace shares with its parent client. */
interface SharedClientState {
  readonly caller: Caller;
  readonly hub: WatchHub;
  readonly leasePool: LeasePool;
  readonly space: KeySpace;
  readonly scope: Scope;
  readonly canRedial: boolean;
}

function isEndpoints(
  input: string | readonly string[] | ClientOptions,
): input is string | readonly string[] {
  return typeof input === 'string' || Array.isArray(input);
}

function closeOnAbort(signal: AbortSignal, caller: Caller): void {
  if (signal.aborted) return caller.close();
  const closing = { aborted: () => caller.close() };
  onAbort(signal, closing);
  caller.closers.add(() => offAbort(signal, closing));
}

function createCaller(options: ClientOptions, space: KeySpace): Caller {
  const { user, token, metadata } = options;
  const settings: CallerSettings = {
    timeoutMs: options.timeoutMs ?? TIMEOUT_MS,
    maxAttemptsPerEndpoint: options.maxAttemptsPerEndpoint ?? Infinity,
    exactlyOnce: options.exactlyOnce ?? (options.channel ?? options.dial) === undefined,
    metadata:
      metadata == null
        ? null
        : () => toMetadata(typeof metadata === 'function' ? metadata() : metadata, space),
    logger: options.logger ?? undefined,
    logIn: createLogin(user, token),
    canPasswordChange: typeof user === 'function',
  };
  const channels = createChannels(options);
  warnAboutUnknownOptions(space.logger, 'new Client()', options, CLIENT_OPTIONS);
  return new Caller(channels, settings);
}

function createLogin(
  user: ClientOptions['user'],
  token: string | undefined,
): CallerSettings['logIn'] {
  if (user != null) return (caller) => logIn(caller, user);
  return token === undefined ? null : () => Promise.resolve(token);
}

async function logIn(caller: Caller, user: User | (() => User | Promise<User>)): Promise<string> {
  const { name, password } = typeof user === 'function' ? await user() : user;
  const response = await caller.call(
    AuthService.authenticate,
    { name, password },
    {},
    { isAnonymous: true },
  );
  return response.token;
}

function createChannels(options: ClientOptions): Channels {
  const { channel, dialTimeoutMs = DIAL_TIMEOUT_MS, pingIntervalMs } = options;
  // `hosts` is the etcd3 package's name. Ignoring it would connect to localhost instead.
  if ('hosts' in options) {
    throw new ClientError('invalid-argument', 'unknown option "hosts"; use "endpoints"');
  }
  const tls = options.tls ?? undefined;
  if (channel !== undefined) return new Channels(['custom channel'], dialExisting(channel));
  const urls = parseEndpoints(options.endpoints ?? DEFAULT_ENDPOINT, schemeFor({ tls }));
  if (tls !== undefined && urls.some((url) => /^(https|wss):/.test(url))) checkPem(tls);
  const first = Math.floor(Math.random() * urls.length);
  const dial = options.dial ?? dialWith({ tls, dialTimeoutMs, pingIntervalMs });
  const hasCredentials = options.user != null || options.token !== undefined;
  return new Channels(
    urls,
    dial,
    first,
    tls !== undefined && hasCredentials ? requireTls : undefined,
  );
}

function requireTls(url: string): void {
  if (!/^(http|ws):/i.test(url)) return;
  throw new ClientError(
    'invalid-argument',
    `the option "tls" is set, but "${url}" would receive the credentials without TLS; use an https or wss URL, or remove the option`,
  );
}

function dialExisting(channel: Channel): Dial {
  return () => ({
    open: (...call) => channel.open(...call),
    close: () => (channel as { close?: () => void }).close?.(),
  });
}

/** WebSocket URLs may have a path, because a proxy may serve them under one. */
const ENDPOINT = /^(https?:\/\/[^/?#\s]+|wss?:\/\/[^?#\s]+)$/;

/** Throws for an invalid endpoint, so that a configuration error appears before the first request. */
function parseEndpoints(input: string | readonly string[], scheme: string): string[] {
  const texts = (typeof input === 'string' ? input.split(',') : input).map((text) => text.trim());
  if (texts.length === 0) throw new ClientError('invalid-argument', 'endpoints must not be empty');
  // Only the path of a WebSocket URL may contain an `@`.
  if (
    texts.some((text) =>
      /^(?!wss?:\/\/(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?\/[^,]*$).*@/is.test(text),
    )
  ) {
    throw new ClientError(
      'invalid-argument',
      'an endpoint must not contain credentials; use the option "user"',
    );
  }
  if (texts.length > ENDPOINTS_MAX) {
    throw new ClientError(
      'invalid-argument',
      `at most ${ENDPOINTS_MAX} endpoints are allowed, got ${texts.length}`,
    );
  }
  return texts.map((text) => {
    const url = normalizeEndpoint(text, scheme);
    if (URL.canParse(url) && ENDPOINT.test(url)) return url;
    throw new ClientError(
      'invalid-argument',
      `invalid endpoint "${text}": expected host:port, or an http, https, ws or wss URL`,
    );
  });
}

/** Adds the scheme and the default port to `host` or `host:port`. A URL is left unchanged. */
function normalizeEndpoint(text: string, scheme: string): string {
  const address = text.replace(/\/$/, '');
  if (address.includes('://')) return address;
  return `${scheme}://${address}${/:\d+$/.test(address) ? '' : `:${CLIENT_PORT}`}`;
}
