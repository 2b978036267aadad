import {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
} from 'node:http';
import type { Socket } from 'node:net';
import { escapeText } from '@conclave/base';
import { DEFAULT_LINK_OPTIONS, type PeerAddresses } from '@conclave/peer-links';
import { DialRace, type DialRacePorts, type DialUrl, parseDialUrl } from '@conclave/sockets';

const BODY_BYTES_MAX = 1024 * 1024;
const REASON_LENGTH_MAX = 500;
const HEDGE_MS = 500;

export interface PeerHttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** etcd's peer routes take a JSON body even with GET. */
export interface PeerHttpRequest extends DialRacePorts {
  /** The default is GET. */
  readonly method?: 'GET' | 'POST';
  /** Appended to the path of the URL. */
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs: number;
  /** Dialed if the URL's host fails. The caller must tolerate a response from another member. */
  readonly addresses?: Pick<PeerAddresses, 'fallbacks'> | undefined;
}

/** Sends a request to a peer port. The timeout covers the entire response. */
export function requestPeer(url: string, init: PeerHttpRequest): Promise<PeerHttpResponse> {
  const to = parseDialUrl(url);
  if (!to.ok) return Promise.reject(new Error(to.text));
  return new Promise((settle, fail) => {
    const { timeoutMs, addresses } = init;
    let outgoing: ClientRequest | null = null;
    const reject = (error: Error): void => {
      clearTimeout(timer);
      race.cancel();
      outgoing?.destroy();
      fail(error);
    };
    const timer = setTimeout(() => reject(new Error('request timed out')), timeoutMs);
    const onResponse = (response: IncomingMessage): void => {
      race.cancel();
      outgoing?.on('error', reject);
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (text: string) => {
        body += text;
        if (body.length > BODY_BYTES_MAX) reject(new Error('the response is too large'));
      });
      response.on('error', reject);
      response.on('end', () => {
        clearTimeout(timer);
        settle({ status: response.statusCode ?? 0, headers: response.headers, body });
      });
    };
    const options = { ...DEFAULT_LINK_OPTIONS, lookupMs: timeoutMs, connectMs: timeoutMs };
    const race = new DialRace(to, options, init, {
      connected: (socket) => {
        outgoing = send(socket, url, to, init).on('response', onResponse);
        // A proxy may accept a connection that it cannot forward.
        outgoing.on('error', (error) => race.next(error));
      },
      failed: reject,
    });
    race.dial(addresses?.fallbacks(url) ?? []);
  });
}

/**
 * Repeats a cheap GET on new connections until one has a response or the first has failed. A proxy may
 * hold a connection that was opened before the peer listened.
 */
export async function requestPeerHedged(
  url: string,
  init: PeerHttpRequest,
): Promise<PeerHttpResponse> {
  const endMs = performance.now() + init.timeoutMs;
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((settle, fail) => {
      requestPeer(url, init).then(settle, fail);
      timer = setInterval(() => {
        const timeoutMs = Math.max(1, endMs - performance.now());
        requestPeer(url, { ...init, timeoutMs }).then(settle, () => undefined);
      }, HEDGE_MS);
    });
  } finally {
    clearInterval(timer);
  }
}

/** Includes the body, in which a peer that rejects a request gives its reason. */
export function unexpectedResponseText({ status, body }: PeerHttpResponse): string {
  const reason = status === 200 ? '' : escapeText(body.trim().slice(0, REASON_LENGTH_MAX));
  return `unexpected response (HTTP status ${status})${reason && `: ${reason}`}`;
}

function send(socket: Socket, url: string, to: DialUrl, init: PeerHttpRequest): ClientRequest {
  const { method = 'GET', headers = {}, body = '', path = '' } = init;
  const length = body === '' ? {} : { 'Content-Length': Buffer.byteLength(body) };
  const options = { method, headers: { ...headers, ...length }, createConnection: () => socket };
  const basePath = 'path' in to.at ? '' : new URL(url).pathname.replace(/\/$/, '');
  return request(`http://${to.authority}${basePath}${path}`, options).end(body);
}

/** Passes `done` the body of an incoming request. It stops growing once it exceeds `lengthMax`. */
export function readBody(
  request: IncomingMessage,
  lengthMax: number,
  done: (body: string) => void,
): void {
  let body = '';
  request.setEncoding('utf8');
  request.on('data', (text: string) => {
    if (body.length <= lengthMax) body += text;
  });
  request.on('end', () => done(body));
}
