/**
 * The JSON API of the discovery service.
 *
 *     POST   /v1/clusters                   {"size":3}, optionally with "token" -> 201, cluster
 *     GET    /v1/clusters/TOKEN             -> 200, cluster
 *     GET    /v1/clusters/TOKEN/events      -> a server-sent event after each change
 *     DELETE /v1/clusters/TOKEN             -> 204
 *     DELETE /v1/clusters/TOKEN/members/ID  -> 204
 *
 * Tokens cannot be listed, because knowing a token grants access to it.
 */
import type { ServerResponse } from 'node:http';
import { isMemberId, isToken, parseRegistration } from '../names.js';
import { type Publication, parsePublishedCluster } from '../published-cluster.js';
import type { RegistryRejection, RegistryStore, TokenView } from '../registry/registry-store.js';
import type { HttpRequest } from './http-request.js';
import type { PendingWaits } from './pending-waits.js';

export interface JsonApiOptions {
  readonly clusterSizeMax: number;
  /** Returns the value for `--discovery`. */
  readonly urlOf: (token: string, request: HttpRequest) => string;
  readonly newToken: () => string;
  /** Applies the client's rate limit for creating tokens. */
  readonly mayCreate: (request: HttpRequest) => boolean;
}

const REJECTIONS: Readonly<Record<RegistryRejection, readonly [status: number, text: string]>> = {
  'token-exists': [409, 'a cluster with this token already exists'],
  'no-token': [404, 'token not found; it may have expired'],
  'too-many-tokens': [503, 'the service has reached its token limit (--max-tokens)'],
  'member-exists': [409, 'a member with this ID is already registered'],
  'no-member': [404, 'no member with this ID is registered'],
  'too-many-members': [409, 'the token has reached its registration limit (--max-members)'],
  'publication-changed': [409, 'the published membership has changed'],
  'registry-full': [503, 'the registry is full (--max-registry-bytes)'],
};

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, {
    'Content-Type': 'application/json; charset=utf-8',
    'Cache-Control': 'no-store',
    'X-Content-Type-Options': 'nosniff',
  });
  response.end(`${JSON.stringify(body)}\n`);
}

export function sendJsonError(
  response: ServerResponse,
  status: number,
  code: string,
  message: string,
): void {
  sendJson(response, status, { error: { code, message } });
}

/** Returns the API representation of a cluster, or null if the token does not exist. */
function clusterJson(view: TokenView, url: string): Record<string, unknown> | null {
  const { record, index } = view;
  if (record === null) return null;
  const members = record.members.map((member, i) => ({
    id: member.id,
    name: parseRegistration(member.value)?.name ?? null,
    peerURLs: parseRegistration(member.value)?.peerURLs ?? [],
    // Later members fail with "cluster is full" on their own.
    isFounder: i < record.size,
    createdIndex: member.createdIndex,
  }));
  const isComplete = members.length >= record.size;
  const initialMembers = record.members.slice(0, record.size);
  return {
    token: record.token,
    url,
    size: record.size,
    registered: members.length,
    isComplete,
    initialCluster: isComplete ? initialMembers.map((m) => m.value).join(',') : null,
    createdAt: record.createdMs === null ? null : new Date(record.createdMs).toISOString(),
    expiresAt: record.expiresMs === null ? null : new Date(record.expiresMs).toISOString(),
    index,
    members,
    current: currentJson(record.publication),
  };
}

/** Returns the membership that the leader last published, or null. */
function currentJson(publication: Publication | null): Record<string, unknown> | null {
  const published = parsePublishedCluster(publication);
  if (published === null) return null;
  const members = published.members.map(({ id, name, peerURLs, clientURLs, isLearner }) => {
    return { id, name, peerURLs, clientURLs, isLearner };
  });
  const publishedAt = new Date(published.publishedMs).toISOString();
  return { clusterId: published.clusterId, publishedAt, members };
}

export class JsonApi {
  readonly #store: RegistryStore;
  readonly #waiting: PendingWaits;
  readonly #options: JsonApiOptions;

  constructor(store: RegistryStore, waiting: PendingWaits, options: JsonApiOptions) {
    this.#store = store;
    this.#waiting = waiting;
    this.#options = options;
  }

  /** The path must start with `/v1/`. Rejects with a `StoreError` if the store is unavailable. */
  async handle(request: HttpRequest, response: ServerResponse): Promise<void> {
    const [, , kind, token, part, id, ...rest] = request.path.split('/');
    const { method } = request;
    if (kind !== 'clusters' || rest.length > 0) {
      sendJsonError(response, 404, 'not-found', 'path not found');
    } else if (token === undefined || token === '') {
      if (method === 'POST') await this.#create(request, response);
      else notAllowed(response, 'POST');
    } else if (!isToken(token)) {
      sendJsonError(response, 400, 'bad-token', 'invalid token format');
    } else if (part === undefined) {
      if (method === 'GET') await this.#get(token, request, response);
      else if (method === 'DELETE') await this.#remove(token, null, response);
      else notAllowed(response, 'GET, DELETE');
    } else if (part === 'events' && id === undefined) {
      if (method === 'GET') await this.#events(token, request, response);
      else notAllowed(response, 'GET');
    } else if (part === 'members' && id !== undefined && isMemberId(id)) {
      if (method === 'DELETE') await this.#remove(token, id, response);
      else notAllowed(response, 'DELETE');
    } else sendJsonError(response, 404, 'not-found', 'path not found');
  }

  async #create(request: HttpRequest, response: ServerResponse): Promise<void> {
    const wanted = parseCreateRequest(request);
    if (wanted === null) {
      const text = 'the body must be JSON such as {"size":3}';
      sendJsonError(response, 400, 'bad-request', text);
      return;
    }
    const { size } = wanted;
    const { clusterSizeMax } = this.#options;
    if (!Number.isInteger(size) || size < 1 || size > clusterSizeMax) {
      const text = `size must be an integer between 1 and ${clusterSizeMax}`;
      sendJsonError(response, 400, 'bad-size', text);
      return;
    }
    if (wanted.token !== null && !isToken(wanted.token)) {
      const text =
        'a token must have 8 to 64 letters, digits, hyphens or underscores, and start with a letter or digit';
      sendJsonError(response, 400, 'bad-token', text);
      return;
    }
    if (!this.#options.mayCreate(request)) {
      response.setHeader('Retry-After', '60');
      const text = 'too many tokens created from this address';
      sendJsonError(response, 429, 'too-many-requests', text);
      return;
    }
    const token = wanted.token ?? this.#options.newToken();
    const changed = await this.#store.createToken(token, size);
    if (!changed.ok) {
      sendRejection(response, changed.code);
      return;
    }
    const view = await this.#store.read(token);
    sendJson(response, 201, clusterJson(view, this.#options.urlOf(token, request)));
  }

  async #get(token: string, request: HttpRequest, response: ServerResponse): Promise<void> {
    const view = await this.#store.read(token);
    const cluster = clusterJson(view, this.#options.urlOf(token, request));
    if (cluster === null) sendRejection(response, 'no-token');
    else sendJson(response, 200, cluster);
  }

  async #remove(token: string, id: string | null, response: ServerResponse): Promise<void> {
    const changed =
      id === null
        ? await this.#store.removeToken(token)
        : await this.#store.removeMember(token, id);
    if (changed.ok) response.writeHead(204).end();
    else sendRejection(response, changed.code);
  }

  /** Sends an event immediately and after each change, until the token is deleted or expires. */
  async #events(token: string, request: HttpRequest, response: ServerResponse): Promise<void> {
    const first = await this.#store.read(token);
    if (first.record === null) {
      sendRejection(response, 'no-token');
      return;
    }
    if (this.#waiting.isFull) {
      sendJsonError(response, 503, 'too-many-waiting', 'too many pending requests');
      return;
    }
    response.writeHead(200, {
      'Content-Type': 'text/event-stream',
      'Cache-Control': 'no-store',
      'X-Content-Type-Options': 'nosniff',
    });
    const url = this.#options.urlOf(token, request);
    let lastSent = '';
    const stop = this.#waiting.begin({
      token,
      // There are no keepalive comments. The browser reconnects when the stream ends.
      timeoutMs: 10 * 60_000,
      check: async () => {
        const view = await this.#store.read(token);
        const cluster = clusterJson(view, url);
        if (cluster === null) {
          response.end('event: gone\ndata: {}\n\n');
          return true;
        }
        const { index: _ours, ...shown } = cluster;
        const text = JSON.stringify(shown);
        if (text !== lastSent) response.write(`event: cluster\ndata: ${text}\n\n`);
        lastSent = text;
        return false;
      },
      abort: () => response.end(),
    });
    response.once('close', stop);
  }
}

function sendRejection(response: ServerResponse, code: RegistryRejection): void {
  const [status, text] = REJECTIONS[code];
  sendJsonError(response, status, code, text);
}

function notAllowed(response: ServerResponse, allow: string): void {
  response.setHeader('Allow', allow);
  sendJsonError(response, 405, 'method-not-allowed', `method not allowed; use ${allow}`);
}

function parseCreateRequest(request: HttpRequest): { size: number; token: string | null } | null {
  if (request.body === '') {
    const size = request.query.get('size') ?? '3';
    return { size: /^\d{1,9}$/.test(size) ? Number(size) : Number.NaN, token: null };
  }
  let parsed: unknown;
  try {
    parsed = JSON.parse(request.body);
  } catch {
    return null;
  }
  if (typeof parsed !== 'object' || parsed === null) return null;
  const { size = 3, token = null } = parsed as Record<string, unknown>;
  if (token !== null && typeof token !== 'string') return null;
  return { size: typeof size === 'number' ? size : Number.NaN, token };
}
