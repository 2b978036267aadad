/**
 * Sends one HTTP/1.1 request for the v2 discovery client, directly or through a proxy. A proxy gets
 * the absolute form for `http` (RFC 9112 section 3.2.2) and CONNECT for `https` (RFC 9110 section
 * 9.3.6).
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { timerMs } from '@conclave/base';
import { dialTls } from '@conclave/sockets';

import { DiscoveryUnavailable } from './join.js';

export interface TokenResponse {
  readonly status: number;
  readonly body: string;
  /** The `X-Etcd-Index` header, or 0 if it is missing. */
  readonly etcdIndex: number;
}

export interface TokenRequest {
  readonly method: 'GET' | 'PUT';
  readonly url: URL;
  readonly form: string;
  readonly proxy: URL | null;
  readonly timeoutMs: number;
  /** Receives a function that cancels the request. */
  readonly started?: (cancel: () => void) => void;
}

const BODY_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Resolves for any HTTP status. Rejects with `DiscoveryUnavailable` if there is no complete
 * response.
 */
export function sendTokenRequest(options: TokenRequest): Promise<TokenResponse> {
  return new Promise((resolve, reject) => {
    let current: ClientRequest | null = null;
    const fail = (why: string): void => {
      clearTimeout(timer);
      reject(new DiscoveryUnavailable(why));
      current?.destroy();
    };
    const timer = setTimeout(() => fail('request timed out'), timerMs(options.timeoutMs));
    options.started?.(() => fail('cancelled'));
    const begin = (request: ClientRequest): void => {
      current = request;
      request.on('error', (error) => fail(error.message));
    };
    const onResponse = (response: IncomingMessage): void => {
      readResponse(response, fail, (result) => {
        clearTimeout(timer);
        resolve(result);
      });
    };
    const { proxy, url } = options;
    if (proxy !== null && url.protocol === 'https:') {
      const target = `${url.hostname}:${url.port === '' ? 443 : url.port}`;
      const tunnel = httpRequest({
        ...addressOf(proxy),
        method: 'CONNECT',
        path: target,
        headers: { host: target, ...authorization(proxy) },
      });
      begin(tunnel);
      tunnel.on('connect', (response, socket) => {
        if (response.statusCode === 200) {
          begin(send(options, socket, onResponse));
          return;
        }
        socket.destroy();
        fail(`the proxy rejected the connection with HTTP status ${response.statusCode}`);
      });
      tunnel.end();
    } else begin(send(options, null, onResponse));
  });
}

export function addressOf(url: URL): { host: string; port: number } {
  const port = url.port === '' ? (url.protocol === 'https:' ? 443 : 80) : Number(url.port);
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port };
}

function authorization(proxy: URL): Record<string, string> {
  if (proxy.username === '') return {};
  const user = `${decodeURIComponent(proxy.username)}:${decodeURIComponent(proxy.password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(user).toString('base64')}` };
}

function send(
  { method, url, form, proxy }: TokenRequest,
  tunnel: Socket | null,
  onResponse: (response: IncomingMessage) => void,
): ClientRequest {
  const viaProxy = proxy !== null && tunnel === null;
  const path = `${url.pathname}${url.search}`;
  const createRequest = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const request = createRequest(
    {
      ...addressOf(viaProxy ? proxy : url),
      method,
      path: viaProxy ? `${url.protocol}//${url.host}${path}` : path,
      headers: {
        host: url.host,
        ...(viaProxy ? authorization(proxy) : {}),
        ...(method === 'PUT'
          ? {
              'content-type': 'application/x-www-form-urlencoded',
              'content-length': Buffer.byteLength(form),
            }
          : {}),
      },
      ...(url.protocol === 'https:'
        ? { defaultPort: 443, createConnection: () => dialServer(url, tunnel) }
        : { agent: false }),
    },
    onResponse,
  );
  request.end(method === 'PUT' ? form : '');
  return request;
}

function dialServer(url: URL, tunnel: Socket | null): Socket {
  const address = addressOf(url);
  const servername = isIP(address.host) === 0 ? address.host : '';
  return dialTls({ ...address, servername, ...(tunnel === null ? {} : { socket: tunnel }) });
}

function readResponse(
  response: IncomingMessage,
  fail: (why: string) => void,
  done: (result: TokenResponse) => void,
): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  response.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) fail('the response is too large');
    else chunks.push(chunk);
  });
  response.on('error', (error) => fail(error.message));
  response.on('aborted', () => fail('the connection was lost'));
  response.on('end', () => {
    const index = String(response.headers['x-etcd-index'] ?? '');
    done({
      status: response.statusCode ?? 0,
      body: Buffer.concat(chunks).toString('utf8'),
      etcdIndex: /^\d{1,15}$/.test(index) ? Number(index) : 0,
    });
  });
}
