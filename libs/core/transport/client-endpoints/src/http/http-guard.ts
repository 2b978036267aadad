/**
 * Runs before every HTTP endpoint of a client port. Checks the Host header against DNS rebinding
 * (CVE-2018-5702) and adds CORS headers.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

import { PLAIN_TEXT, sendBody } from './http-response.js';

export interface HttpGuardOptions {
  /** `--cors`. `*` allows every origin. */
  readonly cors: readonly string[];
  /** `--host-whitelist`. `*` or an empty list allows every host. */
  readonly hosts: readonly string[];
}

const ANY = '*';
const NAME_CHARS_MAX = 256;

function hostName(host: string): string {
  if (host.startsWith('[')) return host.slice(1, Math.max(1, host.indexOf(']')));
  const colon = host.lastIndexOf(':');
  return colon < 0 ? host : host.slice(0, colon);
}

function misdirected(name: string): string {
  return `
The request was rejected because its Host header is not in the list of allowed hosts.

To allow it, either
- add the host name to the list,
  e.g. --host-whitelist ${JSON.stringify(name)}
- or use TLS, which allows any host name.

The list protects against "DNS Rebinding" attacks (CVE-2018-5702).

`;
}

export class HttpGuard {
  readonly #origins: ReadonlySet<string>;
  readonly #hosts: ReadonlySet<string>;

  constructor(options: HttpGuardOptions) {
    this.#origins = new Set(options.cors);
    this.#hosts = new Set(options.hosts);
  }

  /**
   * Returns the response that rejects a WebSocket upgrade, or null to allow it. Browsers apply no
   * same-origin policy to WebSockets and send client certificates automatically, so the server must
   * check `Origin`. etcd's default of `*` allows no other origin here: each must be listed.
   */
  checkUpgrade(request: IncomingMessage): readonly [status: string, text: string] | null {
    const { host = '', origin } = request.headers;
    if (!this.#isAllowedHost(hostName(host))) {
      return [
        '421 Misdirected Request',
        misdirected(hostName(host).slice(0, NAME_CHARS_MAX)).trim(),
      ];
    }
    if (origin === undefined || this.#origins.has(origin)) return null;
    if (URL.canParse(origin) && new URL(origin).host === host) return null;
    const quoted = JSON.stringify(origin.slice(0, NAME_CHARS_MAX));
    return [
      '403 Forbidden',
      `Origin ${quoted} is not allowed to connect; list it explicitly in --cors (* is not sufficient).`,
    ];
  }

  #isAllowedHost(name: string): boolean {
    return this.#hosts.size === 0 || this.#hosts.has(ANY) || this.#hosts.has(name);
  }

  /** Returns true if the request may proceed. Otherwise the response has been sent. */
  admits(request: IncomingMessage, response: ServerResponse): boolean {
    const name = hostName(request.headers.host ?? '');
    if (!this.#isAllowedHost(name)) {
      response.setHeader('X-Content-Type-Options', 'nosniff');
      sendBody(response, 421, PLAIN_TEXT, misdirected(name.slice(0, NAME_CHARS_MAX)));
      return false;
    }
    this.#addCorsHeaders(request.headers.origin ?? '', response);
    if (request.method !== 'OPTIONS') return true;
    response.setHeader('Content-Length', 0);
    response.end();
    return false;
  }

  #addCorsHeaders(origin: string, response: ServerResponse): void {
    const allowed = this.#origins.has(ANY) ? ANY : this.#origins.has(origin) ? origin : null;
    if (allowed === null) return;
    response.setHeader('Access-Control-Allow-Headers', 'accept, content-type, authorization');
    response.setHeader('Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE');
    response.setHeader('Access-Control-Allow-Origin', allowed);
  }
}
