/**
 * The `TokenClient` for v2 discovery (`--discovery URL`). It works with `conclave-discovery`, the
 * public service, and any etcd with the v2 keys API (`http://host/v2/keys/_etcd/registry/TOKEN`).
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { type Socket, isIP } from 'node:net';
import { timerMs } from '@conclave/base';
import { dialTls } from '@conclave/sockets';
import { type Publication, fieldsOf } from '../published-cluster.js';
import {
  DiscoveryError,
  DiscoveryUnavailable,
  type Registration,
  type TokenClient,
  type TokenState,
} from './join.js';

export interface V2ClientOptions {
  /** The URL, including the token. */
  readonly url: string;
  /** The URL of an HTTP proxy, or null. */
  readonly proxy: string | null;
  readonly requestTimeoutMs: number;
  /** The timeout of a long poll. */
  readonly waitMs: number;
}

export const DEFAULT_V2_CLIENT = Object.freeze({
  proxy: null,
  requestTimeoutMs: 5_000,
  waitMs: 120_000,
});

const KEY_NOT_FOUND = 100;
const COMPARE_FAILED = 101;
const KEY_EXISTS = 105;
const MEMBERS_MAX = 10_000;

interface Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  readonly nodes: readonly unknown[];
}

export class V2TokenClient implements TokenClient {
  readonly #options: V2ClientOptions;
  readonly #base: URL;
  readonly #proxy: URL | null;
  #cancelWait: (() => void) | null = null;

  /** Throws `bad-endpoint` if a URL is invalid. */
  constructor(options: V2ClientOptions) {
    this.#options = options;
    this.#base = urlOf(options.url);
    this.#proxy = options.proxy === null ? null : urlOf(options.proxy);
  }

  async read(): Promise<TokenState> {
    const sized = await this.#get('/_config/size', false);
    if ('errorCode' in sized.event) {
      if (sized.event.errorCode === KEY_NOT_FOUND) throw new DiscoveryError('size-not-found');
      throw new DiscoveryUnavailable(`v2 error code ${sized.event.errorCode}`);
    }
    const text = sized.event.node.value;
    const size = /^\d{1,9}$/.test(text) ? Number(text) : 0;
    if (size === 0) throw new DiscoveryError('bad-size');
    const publication = await this.readPublication();
    const listed = await this.#get('', true);
    if ('errorCode' in listed.event) throw new DiscoveryError('size-not-found');
    const nodes = listed.event.node.nodes.slice(0, MEMBERS_MAX).map(nodeOf);
    nodes.sort((a, b) => a.createdIndex - b.createdIndex);
    const members: Registration[] = nodes
      .map(({ key, value }) => ({ id: key.slice(key.lastIndexOf('/') + 1), value }))
      .filter(({ id }) => id !== '_config');
    return { size, members, publication, index: listed.etcdIndex };
  }

  async register(id: string, value: string): Promise<'registered' | 'exists'> {
    const event = await this.#put(`/${id}`, { prevExist: 'false' }, value);
    if (!('errorCode' in event)) return 'registered';
    if (event.errorCode === KEY_EXISTS) return 'exists';
    if (event.errorCode === KEY_NOT_FOUND) throw new DiscoveryError('size-not-found');
    throw new DiscoveryError('refused', event.text);
  }

  async publish(value: string, modifiedIndex: number): Promise<boolean> {
    const query = modifiedIndex === 0 ? { prevExist: 'false' } : { prevIndex: `${modifiedIndex}` };
    const event = await this.#put('/_config/cluster', query, value);
    if (!('errorCode' in event)) return true;
    if ([KEY_NOT_FOUND, COMPARE_FAILED, KEY_EXISTS].includes(event.errorCode)) return false;
    throw new DiscoveryError('refused', event.text);
  }

  /** Also resolves on an empty or 4xx response, which the next read explains. */
  async waitAfter(index: number): Promise<void> {
    const url = this.#url('', { recursive: 'true', wait: 'true', waitIndex: String(index + 1) });
    const beganMs = performance.now();
    try {
      const started = (cancel: () => void): void => void (this.#cancelWait = cancel);
      await this.#send(url, { timeoutMs: this.#options.waitMs, started });
    } catch (error) {
      // A long poll that times out is not a failure.
      if (performance.now() - beganMs < this.#options.waitMs) throw error;
    } finally {
      this.#cancelWait = null;
    }
  }

  close(): void {
    this.#cancelWait?.();
  }

  readPublication(): Promise<Publication | null> {
    return this.#getOptional('/_config/cluster');
  }

  /** A service that supports only etcd's keys responds with a plain 404, which also means none. */
  async #getOptional(below: string): Promise<Node | null> {
    try {
      const { event } = await this.#get(below, false);
      return 'errorCode' in event ? null : event.node;
    } catch (error) {
      if (error instanceof DiscoveryError) return null;
      throw error;
    }
  }

  async #put(below: string, query: Record<string, string>, value: string): Promise<V2Result> {
    const form = new URLSearchParams({ value }).toString();
    return parseResponse(await this.#send(this.#url(below, query), { method: 'PUT', form }));
  }

  async #get(
    below: string,
    isDirectory: boolean,
  ): Promise<{ readonly event: V2Result; readonly etcdIndex: number }> {
    const query = { quorum: 'true', recursive: 'false', sorted: String(isDirectory) };
    const response = await this.#send(this.#url(below, query));
    return { event: parseResponse(response), etcdIndex: response.etcdIndex };
  }

  #url(below: string, query: Readonly<Record<string, string>>): URL {
    const url = new URL(this.#base);
    url.pathname = `${url.pathname.replace(/\/+$/, '')}${below}`;
    url.search = new URLSearchParams(query).toString();
    return url;
  }

  /** By default, a GET with the request timeout. */
  async #send(url: URL, options: Partial<TokenRequest> = {}): Promise<TokenResponse> {
    const defaults = { form: '', proxy: this.#proxy, timeoutMs: this.#options.requestTimeoutMs };
    const response = await sendTokenRequest({ method: 'GET', url, ...defaults, ...options });
    if (response.status >= 500) throw new DiscoveryUnavailable(`HTTP status ${response.status}`);
    return response;
  }
}

type V2Result = { readonly node: Node } | { readonly errorCode: number; readonly text: string };

function urlOf(text: string): URL {
  try {
    const url = new URL(text);
    if (url.protocol === 'http:' || url.protocol === 'https:') return url;
  } catch {
    // Reported below.
  }
  throw new DiscoveryError('bad-endpoint', text);
}

function nodeOf(value: unknown): Node {
  const node = fieldsOf(value);
  return {
    key: typeof node['key'] === 'string' ? node['key'] : '',
    value: typeof node['value'] === 'string' ? node['value'] : '',
    createdIndex: typeof node['createdIndex'] === 'number' ? node['createdIndex'] : 0,
    modifiedIndex: typeof node['modifiedIndex'] === 'number' ? node['modifiedIndex'] : 0,
    nodes: Array.isArray(node['nodes']) ? node['nodes'] : [],
  };
}

/** Throws `bad-endpoint` unless the body is v2 JSON. */
function parseResponse({ status, body }: TokenResponse): V2Result {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body);
  } catch {
    // A port that requires TLS explains that in a short line.
    const detail = status === 400 ? `: ${body.slice(0, 200).trim()}` : '';
    throw new DiscoveryError('bad-endpoint', `HTTP status ${status}${detail}`);
  }
  const { node, errorCode, message, cause } = fieldsOf(parsed);
  if (typeof errorCode === 'number')
    return { errorCode, text: `${textOf(message)} (${textOf(cause)})` };
  if (typeof node === 'object' && node !== null) return { node: nodeOf(node) };
  throw new DiscoveryError('bad-endpoint', `HTTP status ${status}`);
}

/** Formats an error field, which an arbitrary server may not send as a string. */
function textOf(field: unknown): string {
  if (typeof field === 'string') return field;
  return field === undefined || field === null ? '' : JSON.stringify(field);
}

// Sends one HTTP/1.1 request for the v2 discovery client, directly or through a proxy. A proxy gets
// the absolute form for `http` (RFC 9112 section 3.2.2) and CONNECT for `https` (RFC 9110 section
// 9.3.6).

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
