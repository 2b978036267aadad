/**
 * The `TokenClient` for v2 discovery (`--discovery URL`). It works with `conclave-discovery`, the
 * public service, and any etcd with the v2 keys API (`http://host/v2/keys/_etcd/registry/TOKEN`).
 */
import type { Publication } from '../published-cluster.js';
import {
  DiscoveryError,
  DiscoveryUnavailable,
  type Registration,
  type TokenClient,
  type TokenState,
} from './join.js';
import { type TokenResponse, sendTokenRequest } from './token-request.js';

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
    const publication = await this.#readPublication();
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
    const url = this.#url(`/${id}`, { prevExist: 'false' });
    const form = new URLSearchParams({ value }).toString();
    const response = await this.#send('PUT', url, form, this.#options.requestTimeoutMs);
    const event = parseResponse(response);
    if (!('errorCode' in event)) return 'registered';
    if (event.errorCode === KEY_EXISTS) return 'exists';
    if (event.errorCode === KEY_NOT_FOUND) throw new DiscoveryError('size-not-found');
    throw new DiscoveryError('refused', event.text);
  }

  async publish(value: string, modifiedIndex: number): Promise<boolean> {
    const query = modifiedIndex === 0 ? { prevExist: 'false' } : { prevIndex: `${modifiedIndex}` };
    const url = this.#url('/_config/cluster', query);
    const form = new URLSearchParams({ value }).toString();
    const event = parseResponse(await this.#send('PUT', url, form, this.#options.requestTimeoutMs));
    if (!('errorCode' in event)) return true;
    if ([KEY_NOT_FOUND, COMPARE_FAILED, KEY_EXISTS].includes(event.errorCode)) return false;
    throw new DiscoveryError('refused', event.text);
  }

  /** Also resolves on an empty or 4xx response, which the next read explains. */
  async waitAfter(index: number): Promise<void> {
    const url = this.#url('', {
      recursive: 'true',
      wait: 'true',
      waitIndex: String(index + 1),
    });
    const beganMs = performance.now();
    try {
      await this.#send('GET', url, '', this.#options.waitMs, (cancel) => {
        this.#cancelWait = cancel;
      });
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

  /** A service that supports only etcd's keys responds with a plain 404, which also means none. */
  async #readPublication(): Promise<Publication | null> {
    try {
      const { event } = await this.#get('/_config/cluster', false);
      return 'errorCode' in event ? null : event.node;
    } catch (error) {
      if (error instanceof DiscoveryError) return null;
      throw error;
    }
  }

  async #get(
    below: string,
    isDirectory: boolean,
  ): Promise<{ readonly event: V2Result; readonly etcdIndex: number }> {
    const url = this.#url(below, {
      quorum: 'true',
      recursive: 'false',
      sorted: String(isDirectory),
    });
    const response = await this.#send('GET', url, '', this.#options.requestTimeoutMs);
    return { event: parseResponse(response), etcdIndex: response.etcdIndex };
  }

  #url(below: string, query: Readonly<Record<string, string>>): URL {
    const url = new URL(this.#base);
    url.pathname = `${url.pathname.replace(/\/+$/, '')}${below}`;
    url.search = new URLSearchParams(query).toString();
    return url;
  }

  async #send(
    method: 'GET' | 'PUT',
    url: URL,
    form: string,
    timeoutMs: number,
    started: (cancel: () => void) => void = () => undefined,
  ): Promise<TokenResponse> {
    const response = await sendTokenRequest({
      method,
      url,
      form,
      proxy: this.#proxy,
      timeoutMs,
      started,
    });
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
  const node = (typeof value === 'object' && value !== null ? value : {}) as Record<
    string,
    unknown
  >;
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
    throw new DiscoveryError('bad-endpoint', `HTTP status ${status}`);
  }
  const fields = (typeof parsed === 'object' && parsed !== null ? parsed : {}) as {
    readonly node?: unknown;
    readonly errorCode?: unknown;
    readonly message?: unknown;
    readonly cause?: unknown;
  };
  if (typeof fields.errorCode === 'number') {
    const text = `${textOf(fields.message)} (${textOf(fields.cause)})`;
    return { errorCode: fields.errorCode, text };
  }
  if (typeof fields.node !== 'object' || fields.node === null) {
    throw new DiscoveryError('bad-endpoint', `HTTP status ${status}`);
  }
  return { node: nodeOf(fields.node) };
}

/** Formats an error field, which an arbitrary server may not send as a string. */
function textOf(field: unknown): string {
  if (typeof field === 'string') return field;
  return field === undefined || field === null ? '' : JSON.stringify(field);
}
