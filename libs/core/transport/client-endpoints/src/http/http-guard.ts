/**
 * Runs before every endpoint of a client port, and rejects the pages of other sites.
 *
 * A browser sends the requests of any page, to loopback addresses too, and attaches client certificates
 * and cookies. A page is served only if it has the server's origin, or one that `--cors` lists by name.
 * Programs send no origin, and are not affected.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type CallHandler,
  type RequestHeaders,
  Status,
  jsonText,
  rejectCall,
} from '@conclave/base';
import type { Http1Handler } from '@conclave/sockets';

import type { HostCheck } from './host-check.js';
import { PLAIN_TEXT, sendBody } from './http-response.js';

const ANY = '*';
const NAME_CHARS_MAX = 256;
const ETCD_HEADERS = 'accept, content-type, authorization';
const LISTED_HEADERS = `${ETCD_HEADERS}, cache-control, if-match, if-none-match, last-event-id, write-id`;
/** The console's files, the health checks and the version reveal nothing about the store. */
const PUBLIC_ROUTE = /^\/(?:$|(?:console|livez|readyz)(?:$|[/?])|(?:health|version)(?:$|\?))/;

function originRejection(origin: string | undefined): string {
  if (origin === undefined) return 'Other websites may not link to or embed this path.';
  const quoted = JSON.stringify(origin.slice(0, NAME_CHARS_MAX));
  return `Origin ${quoted} is not allowed to connect; list it explicitly in --cors (* is not sufficient).`;
}

/** Prometheus links to its targets. A page that can read the response sends its origin. */
function isPublic({ method, url = '', headers }: IncomingMessage): boolean {
  if (method !== 'GET') return false;
  return PUBLIC_ROUTE.test(url) || (url === '/metrics' && headers.origin === undefined);
}

export class HttpGuard {
  readonly #origins: ReadonlySet<string>;
  readonly #hosts: HostCheck;

  /** In `cors`, `*` lets every page read the public routes. */
  constructor(cors: readonly string[], hosts: HostCheck) {
    this.#origins = new Set(cors);
    this.#hosts = hosts;
  }

  /** Returns the reason for rejecting a request from the page of another site, and otherwise null. */
  #checkOrigin({ headers }: IncomingMessage): string | null {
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
    const misdirected = this.#hosts.check(request);
    if (misdirected !== null) return ['421 Misdirected Request', misdirected.trim()];
    const rejection = this.#checkOrigin(request);
    return rejection === null ? null : ['403 Forbidden', rejection];
  }

  /** Passes the request to `serve`, or else responds to it. */
  admit(request: IncomingMessage, response: ServerResponse, serve: Http1Handler): void {
    const misdirected = this.#hosts.check(request);
    if (misdirected !== null) {
      response.setHeader('X-Content-Type-Options', 'nosniff');
      return sendBody(response, 421, PLAIN_TEXT, misdirected);
    }
    const message = this.#checkOrigin(request);
    if (message !== null && !isPublic(request)) {
      const body = `${jsonText({ code: 'origin-not-allowed', message })}\n`;
      return sendBody(response, 403, 'application/json', body);
    }
    const { origin } = request.headers;
    // etcd sends these headers to programs too. They would be a large part of a small response under `/api/`.
    if (origin !== undefined || !request.url?.startsWith('/api/'))
      this.#addCorsHeaders(origin ?? '', response);
    if (request.method === 'OPTIONS') response.setHeader('Content-Length', 0).end();
    else serve(request, response);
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
