/**
 * The client: what a program holds to talk to a cluster. Nothing is dialled before it is needed.
 */
import type { Channel, Metadata } from '@conclave/base';
import { AuthService, type MethodDescriptor } from '@conclave/wire';
import { Auth } from './admin/auth.js';
import { Cluster } from './admin/cluster.js';
import { Maintenance } from './admin/maintenance.js';
import { offAbort, onAbort } from './calls/abort.js';
import { answersOf } from './calls/answer-stream.js';
import { Caller, type CallerSettings, type RequestOptions } from './calls/caller.js';
import { Channels, type Dial } from './calls/channels.js';
import type { User } from './calls/credentials.js';
import { ClientError } from './client-error.js';
import { type DialOptions, schemeFor } from './dial/dial-options.js';
import { dialWith } from './dial/platform.js';
import { dispose } from './disposal.js';
import { type Key, type KeyRange, KeySpace } from './key-space.js';
import { Kv } from './kv.js';
import type { Lease } from './lease/lease.js';
import { type LeaseOptions, Leases } from './lease/leases.js';
import { warnAboutUnknownOptions } from './option-names.js';
import type { Basis } from './recipes/basis.js';
import { Recipes } from './recipes/recipes.js';
import { SpareLeases } from './recipes/spare-leases.js';
import { WatchHub } from './watch/watch-hub.js';
import { Watch, type WatchOptions } from './watch/watch.js';

export interface ClientOptions {
  /** `host:port` or URLs; several are one cluster. */
  readonly endpoints?: string | readonly string[];
  /** In place of endpoints: a way to a server that is there already. */
  readonly channel?: Channel;
  /** How endpoints are reached, in place of gRPC and WebSocket. */
  readonly dial?: Dial;
  readonly tls?: DialOptions['tls'] | null;
  /** Who asks; a function is called for each login. */
  readonly user?: User | (() => User | Promise<User>) | null | undefined;
  /** In place of a user: a token that was made elsewhere, such as a JWT. */
  readonly token?: string | undefined;
  /** Milliseconds for a request with all its tries, unless it says otherwise. Default 5,000. */
  readonly timeoutMs?: number;
  /** Milliseconds until a connection that does not come up is given up. Default 2,000. */
  readonly dialTimeoutMs?: number;
  /** Milliseconds between signs of life of a connection with something under way; 10,000 at least. */
  readonly pingIntervalMs?: number;
  /** How often all endpoints are tried for a request; by default until its time is over. */
  readonly maxAttemptsPerEndpoint?: number;
  /** @deprecated Use `maxAttemptsPerEndpoint`. */
  readonly roundsMax?: number;
  /** All keys are below it, see `namespace`. */
  readonly prefix?: Key;
  /** Closes the client. */
  readonly signal?: AbortSignal;
  /** Asked for each request: what goes along with it. Names are lower-case. */
  readonly metadata?: () => Readonly<Record<string, string>>;
}

const TIMEOUT_MS = 5_000;
const DIAL_TIMEOUT_MS = 2_000;
const ENDPOINTS_MAX = 100;
const CLIENT_PORT = 2379;
const LOCAL = '127.0.0.1';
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
  'roundsMax',
  'signal',
  'metadata',
  'channel',
  'dial',
];

export class Client extends Recipes {
  readonly kv: Kv;
  readonly leases: Leases;
  readonly auth: Auth;
  readonly cluster: Cluster;
  readonly maintenance: Maintenance;
  /** @internal */
  readonly spareLeases: SpareLeases;
  readonly #caller: Caller;
  readonly #space: KeySpace;
  readonly #hub: WatchHub;

  /** By default a server on this machine is asked, at port 2379. */
  constructor(options?: string | readonly string[] | ClientOptions);
  /** @internal */
  constructor(options: readonly [], parent: Parent);
  constructor(options: string | readonly string[] | ClientOptions = LOCAL, parent?: Parent) {
    super();
    const said: ClientOptions = isEndpoints(options) ? { endpoints: options } : options;
    this.#caller = parent?.caller ?? callerFor(said);
    this.#space = parent?.space ?? new KeySpace().below(said.prefix ?? '');
    this.#hub = parent?.hub ?? new WatchHub(this.#caller);
    this.kv = new Kv(this.#caller, this.#space);
    this.leases = new Leases(this.#caller, this.#space);
    this.auth = new Auth(this.#caller, this.#space);
    this.cluster = new Cluster(this.#caller);
    this.maintenance = new Maintenance(this.#caller);
    this.spareLeases = parent?.spareLeases ?? new SpareLeases(this.leases);
    if (parent === undefined && said.signal !== undefined) closeBy(said.signal, this.#caller);
  }

  /** @internal */
  get caller(): Basis['caller'] {
    return this.#caller;
  }

  /** The same cluster, as if there were only the keys below `prefix`, and they had no prefix. */
  namespace(prefix: Key): Client {
    const space = this.#space.below(prefix);
    const { spareLeases } = this;
    return new Client([], { caller: this.#caller, hub: this.#hub, spareLeases, space });
  }

  /**
   * The changes of a key or range, in order, each once, whatever happens to servers and connections.
   *
   *     for await (const { type, entry } of client.watch(prefix('app/'))) console.log(type, entry.key);
   */
  watch(range: Key | KeyRange, options: WatchOptions = {}): Watch {
    const timeoutMs = options.timeoutMs ?? this.#caller.settings.timeoutMs;
    return new Watch(this.#hub, this.#space, range, options, timeoutMs);
  }

  /**
   * A lease that keeps itself alive: keys put with it go when this process does, at most `ttl` seconds later.
   *
   *     const lease = await client.lease({ ttl: 10 });
   *     await client.kv.put('worker/1', 'here', { lease });
   */
  lease(options: LeaseOptions): Promise<Lease> {
    return this.leases.grant(options);
  }

  /**
   * Any RPC by its descriptor. Keys in it are the store's own, with the prefix of a namespace.
   *
   *     const { header } = await client.request(MaintenanceService.status, {});
   */
  async request<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Partial<Q>,
    options: RequestOptions = {},
  ): Promise<R> {
    return this.#caller.ask(method, method.request.create(message), options);
  }

  /** The same for an RPC with many answers: the server waits for the reader. */
  requestStream<Q, R>(
    method: MethodDescriptor<Q, R>,
    message: Partial<Q>,
    options: RequestOptions = {},
  ): AsyncGenerator<R, void, undefined> {
    return answersOf(this.#caller, method, method.request.create(message), options);
  }

  /** Whom it asks. */
  get endpoints(): readonly string[] {
    return this.#caller.channels.urls;
  }

  /** Of `endpoints`, who is asked next: the one that answered last. */
  get endpoint(): string {
    return this.endpoints[this.#caller.channels.first] as string;
  }

  /**
   * Asks these from now on, the first one first. One without a scheme has that of the endpoints so far.
   * What is under way elsewhere goes on.
   */
  setEndpoints(urls: readonly string[]): void {
    if (urls.length === 0) return;
    const scheme = /^\w+(?=:\/\/)/.exec(this.endpoint)?.[0] ?? 'http';
    this.#caller.channels.use(urls.map((url) => urlOf(url, scheme)));
  }

  /** @deprecated Use `setEndpoints`. */
  useEndpoints(urls: readonly string[]): void {
    this.setEndpoints(urls);
  }

  /**
   * What shows a server who asks, for requests that go another way: metadata, empty for nobody. Logs in
   * if it has not yet.
   */
  credentials(): Promise<Metadata> {
    return this.#caller.credentials.renewed();
  }

  /** Ends everything that is under way, also of namespaces; requests from now on are refused. */
  close(): void {
    this.#caller.close();
  }

  [dispose](): void {
    this.close();
  }
}

/** What a namespace has of the client that it is of. */
interface Parent {
  readonly caller: Caller;
  readonly hub: WatchHub;
  readonly spareLeases: SpareLeases;
  readonly space: KeySpace;
}

function isEndpoints(
  said: string | readonly string[] | ClientOptions,
): said is string | readonly string[] {
  return typeof said === 'string' || Array.isArray(said);
}

function closeBy(signal: AbortSignal, caller: Caller): void {
  if (signal.aborted) return caller.close();
  const closing = { aborted: () => caller.close() };
  onAbort(signal, closing);
  caller.closers.add(() => offAbort(signal, closing));
}

function callerFor(options: ClientOptions): Caller {
  const { user, token } = options;
  const settings: CallerSettings = {
    timeoutMs: options.timeoutMs ?? TIMEOUT_MS,
    maxAttemptsPerEndpoint: options.maxAttemptsPerEndpoint ?? options.roundsMax ?? Infinity,
    metadata: options.metadata ?? null,
    logIn: loginFor(user, token),
  };
  const channels = channelsFor(options);
  warnAboutUnknownOptions('new Client()', options, CLIENT_OPTIONS);
  return new Caller(channels, settings);
}

function loginFor(user: ClientOptions['user'], token: string | undefined): CallerSettings['logIn'] {
  if (user != null) return (caller) => logIn(caller, user);
  return token === undefined ? null : () => Promise.resolve(token);
}

async function logIn(caller: Caller, user: User | (() => User | Promise<User>)): Promise<string> {
  const { name, password } = typeof user === 'function' ? await user() : user;
  const answer = await caller.ask(
    AuthService.authenticate,
    { name, password },
    {},
    { isAnonymous: true },
  );
  return answer.token;
}

function channelsFor(options: ClientOptions): Channels {
  const { channel, dialTimeoutMs = DIAL_TIMEOUT_MS, pingIntervalMs } = options;
  // As npm `etcd3` has it. Without a word the server on this machine would be asked.
  if ('hosts' in options) {
    throw new ClientError('invalid-argument', 'hosts: the option is called endpoints');
  }
  const tls = options.tls ?? undefined;
  if (channel !== undefined) return new Channels(['the given channel'], channelAsIs(channel));
  const urls = urlsOf(options.endpoints ?? LOCAL, schemeFor({ tls }));
  const first = Math.floor(Math.random() * urls.length);
  const dial = options.dial ?? dialWith({ tls, dialTimeoutMs, pingIntervalMs });
  return new Channels(urls, dial, first);
}

function channelAsIs(channel: Channel): Dial {
  return () => ({
    open: (...call) => channel.open(...call),
    close: () => (channel as { close?: () => void }).close?.(),
  });
}

/** A proxy may take WebSockets at a path of its own. */
const ENDPOINT = /^(https?:\/\/[^/?#\s]+|wss?:\/\/[^?#\s]+)$/;

/** Bad ones are refused at once: it is a program's mistake, or a setting's. */
function urlsOf(said: string | readonly string[], scheme: string): string[] {
  const texts = (typeof said === 'string' ? said.split(',') : said).map((text) => text.trim());
  if (texts.length === 0) throw new ClientError('invalid-argument', 'endpoints: there is none');
  if (texts.length > ENDPOINTS_MAX) {
    throw new ClientError('invalid-argument', `endpoints: more than ${ENDPOINTS_MAX}`);
  }
  return texts.map((text) => {
    const url = urlOf(text, scheme);
    if (URL.canParse(url) && ENDPOINT.test(url)) return url;
    throw new ClientError('invalid-argument', `endpoints: ${text} is not host:port or a URL`);
  });
}

/** A URL as it is; of `host:port` and `host` the one that is meant. */
function urlOf(text: string, scheme: string): string {
  const place = text.replace(/\/$/, '');
  if (place.includes('://')) return place;
  return `${scheme}://${place}${/:\d+$/.test(place) ? '' : `:${CLIENT_PORT}`}`;
}
