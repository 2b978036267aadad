/**
 * The IP addresses from which members have connected, by the `host:port` of their peer URLs. Dialers
 * fall back to them, because a DNS record can be stale for its whole TTL after a member has moved.
 *
 * An address is only a hint. It may belong to a NAT device, a proxy or, by now, another process, so
 * a connection to it is verified like any other. URLs without a DNS name get no addresses.
 *
 * The last resort for any URL is a reverse connection from the member that has this URL.
 */
import { isIP } from 'node:net';
import { type BlobStore, type Clock, type Probe, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { type Fallback, type Tunnel, parseDialUrl } from '@conclave/sockets';

/** The first line of the text that is sent on links and saved. Other lines are `HOST:PORT ADDRESS`. */
const HEADER = 'conclave-addresses 1';
/** Far more than a cluster has. */
const HOSTS_MAX = 256;
/** Members may report different addresses for one peer while it moves. */
const ADDRESSES_MAX = 3;
/** Few enough to fit in an HTTP header. */
const REQUESTERS_MAX = 16;
/** How long an address is used without a connection from it. Longer than common DNS TTLs. */
const RETENTION_MS = 600_000;

/**
 * Called when an address of `authority` was learned. If the member has connected from a new address
 * although its previous connection was still open, `vacated` is the previous address.
 */
export type AddressListener = (authority: string, vacated: string | null) => void;

interface Sighting {
  readonly address: string;
  readonly atMs: number;
}

export class PeerAddresses {
  readonly #clock: Clock;
  /** The open incoming connections. */
  readonly #connected = new Map<string, { readonly address: string }>();
  /** Newest address first. The least recently updated host is first in the map. */
  readonly #recent = new Map<string, readonly Sighting[]>();
  /** The hosts and addresses of the latest requests, newest first. */
  #requesters: readonly (readonly [string, string])[] = [];
  /** By member ID. */
  readonly #tunnels = new Map<
    bigint,
    { readonly urls: readonly string[]; readonly tunnel: Tunnel }
  >();
  readonly #listeners = new Set<AddressListener>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the addresses to try, the most likely one first. */
  of(authority: string): string[] {
    const oldestMs = this.#clock.monotonicMs() - RETENTION_MS;
    const recent = this.#recent.get(authority)?.filter(({ atMs }) => atMs > oldestMs) ?? [];
    const connected = this.#connected.get(authority);
    return [...new Set([...(connected ? [connected] : []), ...recent].map((one) => one.address))];
  }

  /** Returns the routes to try if the host of `url` fails, the most likely one first. */
  fallbacks(url: string): Fallback[] {
    const to = parseDialUrl(url);
    return to.ok ? [...this.of(to.authority), ...this.tunnels(url)] : [];
  }

  tunnels(url: string): Tunnel[] {
    return [...this.#tunnels.values()].flatMap((one) => (one.urls.includes(url) ? one.tunnel : []));
  }

  /** Records the tunnel to a member with these peer URLs, or that it has none. */
  setTunnel(id: bigint, urls: readonly string[], tunnel: Tunnel | null): void {
    if (tunnel === null) this.#tunnels.delete(id);
    else this.#tunnels.set(id, { urls, tunnel });
  }

  /** Returns a function that unsubscribes. */
  subscribe(listener: AddressListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Records the connection of an admitted member that advertises `urls`. Returns a function to call
   * when the connection closes.
   */
  connectedFrom(urls: readonly string[], remoteAddress: string): () => void {
    const connection = { address: unmapped(remoteAddress) };
    const { address } = connection;
    const authorities = isIP(address) === 0 ? [] : urls.flatMap((url) => namedAuthority(url) ?? []);
    for (const authority of authorities) {
      const previous = this.#connected.get(authority)?.address ?? address;
      this.#connected.set(authority, connection);
      this.#remember(authority, address);
      this.#notify(authority, previous === address ? null : previous);
    }
    return () => {
      for (const authority of authorities) {
        if (this.#connected.get(authority) !== connection) continue;
        this.#connected.delete(authority);
        this.#remember(authority, address);
      }
    };
  }

  /** Records the address of a single request from a member that advertises `urls`. */
  requestedFrom(urls: readonly string[], remoteAddress: string): void {
    const address = unmapped(remoteAddress);
    for (const authority of urls.flatMap((url) => namedAuthority(url) ?? [])) {
      this.#add(authority, address);
      const others = this.#requesters.filter(([host]) => host !== authority);
      this.#requesters = [[authority, address] as const, ...others].slice(0, REQUESTERS_MAX);
    }
  }

  /** Encodes the addresses from `requestedFrom`, except those that have expired. */
  encodeRequesters(): string {
    return encode(this.#requesters.filter(([host, address]) => this.of(host).includes(address)));
  }

  /**
   * Encodes the addresses of the members that are connected, or returns null if there are none.
   * Learned addresses are not passed on, so a stale one cannot circulate.
   */
  encodeConnected(): string | null {
    if (this.#connected.size === 0) return null;
    return encode([...this.#connected].map(([authority, { address }]) => [authority, address]));
  }

  /** Encodes the most likely address of every host. */
  encodeAll(): string {
    const rows = [...this.#recent.keys()]
      .sort()
      .map((host) => [host, ...this.of(host).slice(0, 1)]);
    return encode(rows.filter((row) => row.length === 2));
  }

  /** Adds encoded addresses. Ignores invalid lines, and text in another format. */
  learn(text: string): void {
    const [header, ...lines] = text.split('\n', 1 + HOSTS_MAX);
    if (header !== HEADER) return;
    for (const line of lines) {
      const [authority = '', address = ''] = line.split(' ', 2);
      this.#add(namedAuthority(`http://${authority}`) === authority ? authority : null, address);
    }
  }

  #add(authority: string | null, address: string): void {
    if (authority === null || isIP(address) === 0) return;
    const isNew = !this.of(authority).includes(address);
    this.#remember(authority, address);
    if (isNew) this.#notify(authority, null);
  }

  #remember(authority: string, address: string): void {
    const others = this.#recent.get(authority)?.filter((one) => one.address !== address) ?? [];
    const sighting = { address, atMs: this.#clock.monotonicMs() };
    this.#recent.delete(authority);
    this.#recent.set(authority, [sighting, ...others].slice(0, ADDRESSES_MAX));
    if (this.#recent.size > HOSTS_MAX) this.#recent.delete(this.#recent.keys().next().value ?? '');
  }

  #notify(authority: string, vacated: string | null): void {
    for (const listener of [...this.#listeners]) listener(authority, vacated);
  }
}

/** A dual-stack listener reports an IPv4 address in its IPv6 form. */
function unmapped(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

function encode(rows: readonly (readonly string[])[]): string {
  return `${[HEADER, ...rows.map((row) => row.join(' '))].join('\n')}\n`;
}

/** Returns the `host:port` of a URL, or null if its host is not a valid DNS name. */
function namedAuthority(url: string): string | null {
  const to = parseDialUrl(url);
  if (!to.ok || !('host' in to.at)) return null;
  return isIP(to.at.host) === 0 && to.at.host.length <= 255 ? to.authority : null;
}

const FILE = 'addresses';

/**
 * Retains the peers' addresses across restarts, in `member/peers/addresses`. The last member of a
 * rolling restart needs them, because the DNS records of all its peers may still be stale.
 *
 * The file is only a cache. A member starts and runs even if it cannot be read or written.
 *
 * Loads the file, and saves it after every change.
 */
export function persistAddresses(addresses: PeerAddresses, store: BlobStore, probe: Probe): void {
  const warn = (error: string): void =>
    probe.log('warn', 'cannot access the cache of peer addresses', { error });
  try {
    addresses.learn(decodeUtf8(store.readSync(FILE) ?? new Uint8Array()));
  } catch (error) {
    warn((error as Error).message);
  }
  let saved = addresses.encodeAll();
  let isWriting = false;
  const save = (): void => {
    const text = addresses.encodeAll();
    if (isWriting || text === saved) return;
    isWriting = true;
    saved = text;
    store.replace(FILE, encodeUtf8(text), (failure) => {
      isWriting = false;
      if (failure !== null) warn(failure.message);
      save();
    });
  };
  addresses.subscribe(save);
}
