/**
 * Runs before every endpoint of a client port. It checks the Host header against DNS rebinding
 * (CVE-2018-5702), adds CORS headers, and decides what the page of another site may do.
 *
 * A browser attaches client certificates and cookies to the requests of any page. They count only for
 * the same origin or one that `--cors` lists by name. Programs send no origin, and are not affected.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type CallHandler,
  type RequestHeaders,
  Status,
  jsonText,
  rejectCall,
} from '@conclave/base';
import { type Http1Handler, identityOf } from '@conclave/sockets';

import { PLAIN_TEXT, sendBody } from './http-response.js';

export interface HttpGuardOptions {
  /** `--cors`. `*` allows every origin. */
  readonly cors: readonly string[];
  /** `--host-whitelist`. `*` or an empty list allows every host. */
  readonly hosts: readonly string[];
  /** Calls `done` with true only if authentication is known to be enabled. */
  readonly checkAuthEnabled: (done: (isEnabled: boolean) => void) => void;
}

const ANY = '*';
const NAME_CHARS_MAX = 256;
const ETCD_HEADERS = 'accept, content-type, authorization';
const LISTED_HEADERS = `${ETCD_HEADERS}, cache-control, if-match, if-none-match, last-event-id, write-id`;
const TOKEN_HEADERS = ['authorization', 'grpc-metadata-token'];
/** On these routes, a token or a password replaces the user of the certificate. */
const TOKEN_ROUTES = /^\/v(?:3|3beta|2)\//;
const LOGIN_ROUTE = /^\/v3(?:beta)?\/auth\/authenticate$/;
/** Other sites may link to the console, whose files are public. */
const CONSOLE_ROUTE = /^\/(?:$|console(?:$|[/?]))/;

function originRejection(origin: string | undefined): string {
  if (origin === undefined) return 'Other websites may not link to or embed this path.';
  const quoted = JSON.stringify(origin.slice(0, NAME_CHARS_MAX));
  return `Origin ${quoted} is not allowed to connect; list it explicitly in --cors (* is not sufficient).`;
}

/** A preflight request and a login precede the requests with a token. */
function usesToken({ method, url = '', headers }: IncomingMessage): boolean {
  if (!TOKEN_ROUTES.test(url)) return false;
  return (
    method === 'OPTIONS' || LOGIN_ROUTE.test(url) || TOKEN_HEADERS.some((name) => headers[name])
  );
}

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
  readonly #checkAuthEnabled: HttpGuardOptions['checkAuthEnabled'];

  constructor(options: HttpGuardOptions) {
    this.#origins = new Set(options.cors);
    this.#hosts = new Set(options.hosts);
    this.#checkAuthEnabled = options.checkAuthEnabled;
  }

  /** Returns the reason for rejecting a request from the page of another site, and otherwise null. */
  checkOrigin({ headers }: IncomingMessage): string | null {
    return this.#checkPage(headers.origin, headers['sec-fetch-site'], headers.host);
  }

  #checkPage(origin?: string, site: string | string[] = 'none', host = ''): string | null {
    // Links, images and scripts send no origin.
    const isAllowed =
      site === 'same-origin' ||
      (origin === undefined
        ? site === 'none'
        : this.#origins.has(origin) || (URL.canParse(origin) && new URL(origin).host === host));
    return isAllowed ? null : originRejection(origin);
  }

  /**
   * Applies the rule to gRPC, which a page can send over HTTP/2. Its preflight request is rejected
   * too, so a call with a token comes from a proxy.
   */
  guardCalls(handler: CallHandler): CallHandler {
    const check = ({ metadata, peer, client }: RequestHeaders): string | null => {
      const origin = peer.certificate === null ? undefined : metadata.get('origin');
      if (origin === undefined || metadata.get('token') || metadata.get('authorization'))
        return null;
      return this.#checkPage(origin, metadata.get('sec-fetch-site'), client?.url.split('//')[1]);
    };
    return {
      open(call) {
        const rejection = check(call.headers);
        if (rejection === null) return handler.open(call);
        return rejectCall(call, Status.PERMISSION_DENIED, rejection);
      },
      unary: (headers) => (check(headers) === null ? (handler.unary?.(headers) ?? null) : null),
    };
  }

  /**
   * Returns the response that rejects a WebSocket upgrade, or null to allow it. Browsers apply no
   * same-origin policy to WebSockets and send client certificates automatically, so the server must
   * check `Origin`. etcd's default of `*` allows no other origin here: each must be listed.
   */
  checkUpgrade(request: IncomingMessage): readonly [status: string, text: string] | null {
    const { host = '' } = request.headers;
    if (!this.#isAllowedHost(hostName(host))) {
      return [
        '421 Misdirected Request',
        misdirected(hostName(host).slice(0, NAME_CHARS_MAX)).trim(),
      ];
    }
    const rejection = this.checkOrigin(request);
    return rejection === null ? null : ['403 Forbidden', rejection];
  }

  #isAllowedHost(name: string): boolean {
    return this.#hosts.size === 0 || this.#hosts.has(ANY) || this.#hosts.has(name);
  }

  /** Passes the request to `serve`, or else responds to it. */
  admit(request: IncomingMessage, response: ServerResponse, serve: Http1Handler): void {
    const name = hostName(request.headers.host ?? '');
    if (!this.#isAllowedHost(name)) {
      response.setHeader('X-Content-Type-Options', 'nosniff');
      sendBody(response, 421, PLAIN_TEXT, misdirected(name.slice(0, NAME_CHARS_MAX)));
      return;
    }
    const hasCertificate = identityOf(request.socket).certificate !== null;
    const message = hasCertificate ? this.checkOrigin(request) : null;
    const proceed = (isAllowed: boolean): void => {
      if (response.destroyed) return;
      if (!isAllowed) {
        const body = `${jsonText({ code: 'origin-not-allowed', message })}\n`;
        return sendBody(response, 403, 'application/json', body);
      }
      this.#addCorsHeaders(request.headers.origin ?? '', response);
      if (request.method === 'OPTIONS') response.setHeader('Content-Length', 0).end();
      else serve(request, response);
    };
    if (message === null) proceed(true);
    // Without authentication, any token is accepted, and only the certificate restricts access.
    else if (usesToken(request)) this.#checkAuthEnabled(proceed);
    else proceed(request.method === 'GET' && CONSOLE_ROUTE.test(request.url ?? ''));
  }

  #addCorsHeaders(origin: string, response: ServerResponse): void {
    const allowed = this.#origins.has(ANY) ? ANY : this.#origins.has(origin) ? origin : null;
    if (allowed === null) return;
    const isExtended =
      this.#origins.has(origin) && 'access-control-request-headers' in response.req.headers;
    response.setHeader('Access-Control-Allow-Headers', isExtended ? LISTED_HEADERS : ETCD_HEADERS);
    response.setHeader('Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE');
    response.setHeader('Access-Control-Allow-Origin', allowed);
  }
}
