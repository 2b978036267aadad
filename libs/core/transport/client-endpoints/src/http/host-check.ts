/**
 * Checks the Host header against DNS rebinding (CVE-2018-5702). A page whose own name resolves to the
 * server's address has the server's origin, so only the Host header identifies it.
 *
 * Such a page has no credentials, and cannot pass a TLS handshake. The default check therefore applies
 * only to plaintext HTTP/1 while authentication is off. It is limited to loopback listeners, because
 * services call the others by names that the server cannot know, unless `--host-aliases` lists them.
 */
import type { IncomingMessage } from 'node:http';
import { type Socket, isIP } from 'node:net';
import { hostname } from 'node:os';
import type { BoundPort } from '@conclave/sockets';

export interface HostCheckOptions {
  /** `--host-whitelist`, which replaces the default check and applies to every request. */
  readonly hostWhitelist?: readonly string[];
  /** `--host-aliases`. */
  readonly hostAliases?: readonly string[];
  readonly name?: string;
  readonly advertiseClientURLs?: readonly string[];
}

const NAME_CHARS_MAX = 256;
const LOOPBACK = /^(?:(?:::ffff:)?127\.|::1$)/;
/** Probes and scrapers use any name, and receive no keys. */
const MONITORING_ROUTE = /^\/(?:health|livez|readyz|version|metrics)(?:\/\w+)?(?:$|\?)/;

export class HostCheck {
  readonly #whitelist: ReadonlySet<string>;
  readonly #names: Set<string>;
  readonly #hasAliases: boolean;
  readonly #isAuthEnabled: () => boolean;
  /** The ports of the listeners that are bound to one address. */
  readonly #boundPorts = new Set<number>();
  /** Most requests have the same header. */
  #lastOwnHost: string | null = null;

  constructor(options: HostCheckOptions, isAuthEnabled: () => boolean) {
    const { hostWhitelist, hostAliases = [], name = '', advertiseClientURLs = [] } = options;
    const advertised = advertiseClientURLs.map(hostOfUrl);
    this.#whitelist = new Set(hostWhitelist);
    this.#names = new Set([name, hostname(), ...advertised, ...hostAliases].map(canonicalName));
    this.#hasAliases = hostAliases.length > 0;
    this.#isAuthEnabled = isAuthEnabled;
  }

  /** Call this for each client listener. */
  listening({ url, port }: BoundPort): void {
    const host = hostOfUrl(url);
    this.#names.add(canonicalName(host));
    if (host !== '0.0.0.0' && host !== '[::]') this.#boundPorts.add(port);
  }

  /** Returns the text that rejects the request, or null. */
  check({ headers, socket, url = '' }: IncomingMessage): string | null {
    if (headers.host === this.#lastOwnHost) return null;
    const name = hostName(headers.host ?? '');
    if (this.#whitelist.size > 0)
      return this.#whitelist.has('*') || this.#whitelist.has(name) ? null : notListed(name);
    const isOwn = this.#isOwn(canonicalName(name));
    if (isOwn) this.#lastOwnHost = headers.host ?? null;
    const isAllowed =
      isOwn || !this.#isChecked(socket) || MONITORING_ROUTE.test(url) || this.#isAuthEnabled();
    return isAllowed ? null : notOwn(name);
  }

  /** Browsers always send a name, and resolve those below `localhost` themselves. */
  #isOwn(name: string): boolean {
    return this.#names.has(name) || isIP(name) !== 0 || /^$|(?:^|\.)localhost$/.test(name);
  }

  /** Unix sockets and HTTP/2 streams have no port. */
  #isChecked(socket: Socket): boolean {
    const { localPort, localAddress = '' } = socket;
    if ('encrypted' in socket || localPort === undefined) return false;
    return this.#hasAliases || (this.#boundPorts.has(localPort) && LOOPBACK.test(localAddress));
  }
}

function hostOfUrl(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname : '';
}

function hostName(host: string): string {
  if (host.startsWith('[')) return host.slice(1, Math.max(1, host.indexOf(']')));
  const colon = host.lastIndexOf(':');
  return colon < 0 ? host : host.slice(0, colon);
}

function canonicalName(name: string): string {
  return (name.endsWith('.') ? name.slice(0, -1) : name).toLowerCase();
}

function quoted(name: string): string {
  return JSON.stringify(name.slice(0, NAME_CHARS_MAX));
}

function notOwn(name: string): string {
  return (
    `The host ${quoted(name)} is not a name of this server, and authentication is off, so the request ` +
    'could come from any web page (DNS rebinding). Enable authentication, use an IP address, or add ' +
    'the name to --host-aliases. That flag applies to all listeners, so list their names too.\n'
  );
}

function notListed(name: string): string {
  return `
The request was rejected because its Host header is not in the list of allowed hosts.

To allow it, either
- add the host name to the list,
  e.g. --host-whitelist ${quoted(name)}
- or use TLS, which allows any host name.

The list protects against "DNS Rebinding" attacks (CVE-2018-5702).

`;
}
