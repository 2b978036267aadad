/**
 * A v2 keys API client that sends the same bytes and fails over in the same way as Go's
 * `go.etcd.io/etcd/client/v2`, which fleet, locksmith, confd, vulcand, flannel and SkyDNS use.
 */
import { Agent } from 'node:http';
import { type HttpResult, type HttpRequestSpec, sendHttp } from '../clients/json-client.js';

export interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly ttl?: number;
  readonly expiration?: string;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex: number;
  readonly createdIndex: number;
}

export interface V2Event {
  readonly action: string;
  readonly node: V2Node;
  readonly prevNode?: V2Node;
  /** `X-Etcd-Index`. */
  readonly index: number;
}

export class V2Error extends Error {
  /** 0 if no endpoint responded. */
  readonly code: number;
  readonly index: number;

  constructor(code: number, cause: string, index: number) {
    super(`${code} ${cause}`);
    this.code = code;
    this.index = index;
  }
}

export interface SetOptions {
  readonly prevValue?: string;
  readonly prevIndex?: number;
  readonly prevExist?: boolean;
  readonly ttl?: number;
  readonly refresh?: boolean;
  readonly dir?: boolean;
}

export interface DeleteOptions {
  readonly prevValue?: string;
  readonly prevIndex?: number;
  readonly dir?: boolean;
  readonly recursive?: boolean;
}

export interface GetOptions {
  readonly recursive?: boolean;
  readonly sort?: boolean;
  readonly quorum?: boolean;
}

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

type Fields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Encodes the defined fields, sorted by name. */
function encoded(fields: Fields): string {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) params.set(name, String(value));
  }
  params.sort();
  return params.toString();
}

export class V2Client {
  readonly #endpoints: readonly string[];
  readonly #agent = new Agent({ keepAlive: true });
  #pinned = 0;

  /** Each endpoint is `host:port` or a URL. */
  constructor(...endpoints: readonly string[]) {
    this.#endpoints = endpoints.map((endpoint) => endpoint.replace('http://', ''));
  }

  get(
    key: string,
    { recursive = false, sort = false, quorum = false }: GetOptions = {},
  ): Promise<V2Event> {
    const query = encoded({ quorum, recursive, sorted: sort });
    return this.#event({ method: 'GET', path: `${pathOf(key)}?${query}` }, false);
  }

  set(key: string, value: string, options: SetOptions = {}): Promise<V2Event> {
    const { prevValue, prevIndex, prevExist, ttl, refresh, dir } = options;
    const query = encoded({
      dir: dir === true ? true : undefined,
      prevExist,
      prevIndex,
      prevValue,
    });
    const form = encoded({ value: dir === true ? undefined : value, ttl, refresh });
    const path = `${pathOf(key)}${query === '' ? '' : `?${query}`}`;
    return this.#event({ method: 'PUT', path, body: form, headers: FORM }, prevExist === false);
  }

  create(key: string, value: string, ttl?: number): Promise<V2Event> {
    return this.set(key, value, { prevExist: false, ...(ttl === undefined ? {} : { ttl }) });
  }

  createInOrder(directory: string, value: string): Promise<V2Event> {
    const request = {
      method: 'POST',
      path: pathOf(directory),
      body: encoded({ value }),
      headers: FORM,
    };
    return this.#event(request, false);
  }

  delete(key: string, options: DeleteOptions = {}): Promise<V2Event> {
    const query = encoded({ ...options });
    const path = `${pathOf(key)}${query === '' ? '' : `?${query}`}`;
    return this.#event({ method: 'DELETE', path, headers: FORM }, true);
  }

  /** Returns consecutive events. An empty response is retried. */
  watcher(key: string, { afterIndex = 0, recursive = false } = {}): { next(): Promise<V2Event> } {
    let waitIndex = afterIndex > 0 ? afterIndex + 1 : 0;
    return {
      next: async () => {
        for (;;) {
          const query = encoded({ recursive, wait: true, waitIndex });
          const response = await this.#do(
            { method: 'GET', path: `${pathOf(key)}?${query}` },
            false,
          );
          if (response.body === '') continue;
          const event = eventOf(response);
          waitIndex = event.node.modifiedIndex + 1;
          return event;
        }
      },
    };
  }

  async #event(request: HttpRequestSpec, isOneShot: boolean): Promise<V2Event> {
    return eventOf(await this.#do(request, isOneShot));
  }

  /** Tries each endpoint in sequence. A one-shot request is not retried. */
  async #do(request: HttpRequestSpec, isOneShot: boolean): Promise<HttpResult> {
    const errors: string[] = [];
    for (let i = 0; i < this.#endpoints.length; i++) {
      const at = (this.#pinned + i) % this.#endpoints.length;
      try {
        const endpoint = this.#endpoints[at] as string;
        const response = await sendHttp(endpoint, { ...request, agent: this.#agent });
        if (response.status < 500) {
          this.#pinned = at;
          return response;
        }
        errors.push(response.body);
      } catch (error) {
        errors.push((error as Error).message);
      }
      if (isOneShot) break;
    }
    throw new V2Error(0, errors.join('; '), 0);
  }

  close(): void {
    this.#agent.destroy();
  }
}

function pathOf(key: string): string {
  return `/v2/keys/${key.replace(/^\//, '').split('/').map(encodeURIComponent).join('/')}`;
}

function eventOf({ status, headers, body }: HttpResult): V2Event {
  const parsed = JSON.parse(body) as V2Event & { errorCode: number; cause: string };
  if (status !== 200 && status !== 201)
    throw new V2Error(parsed.errorCode, parsed.cause, parsed.index);
  return { ...parsed, index: Number(headers['x-etcd-index']) };
}

/** Returns the v2 error code with which a request fails, or null if it succeeds. */
export async function v2CodeOf(call: Promise<unknown>): Promise<number | null> {
  try {
    await call;
    return null;
  } catch (error) {
    if (error instanceof V2Error) return error.code;
    throw error;
  }
}
