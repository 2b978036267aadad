/**
 * Routes etcd's v2 HTTP API (`--enable-v2`). Every request becomes a call to the handler, so
 * gateways and members behave identically.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { CallHandler } from '@conclave/base';

import { onlyMethods } from '../http/http-response.js';
import { V2Authenticator } from './v2-authenticator.js';
import { KeysHttp } from './keys-http.js';
import { MembersHttp } from './members-http.js';
import type { V2Limits } from './v2-limits.js';

export interface V2Ports {
  /** The gRPC handlers by service name. */
  readonly services: ReadonlyMap<string, CallHandler>;
  /** In hexadecimal, or null until it is known. */
  readonly clusterId: () => string | null;
}

const KEYS = '/v2/keys';
const MEMBERS = '/v2/members';
const STATS = /^\/v2\/stats\/(self|leader|store)$/;
const KEY_METHODS = ['HEAD', 'GET', 'PUT', 'POST', 'DELETE'] as const;
const MEMBER_METHODS = ['GET', 'POST', 'DELETE', 'PUT'] as const;

export class V2Http {
  readonly #keys: KeysHttp;
  readonly #members: MembersHttp;
  readonly #clusterId: () => string | null;

  constructor(limits: V2Limits, { services, clusterId }: V2Ports) {
    const handler: CallHandler = {
      open: (call) => {
        const [, service = ''] = call.headers.method.split('/');
        return (services.get(service) as CallHandler).open(call);
      },
    };
    const authenticator = new V2Authenticator(handler);
    const { requestTimeoutMs } = limits;
    this.#clusterId = clusterId;
    this.#keys = new KeysHttp(limits, { handler, authenticator });
    this.#members = new MembersHttp({
      handler,
      bodies: this.#keys.bodies,
      authenticator,
      requestTimeoutMs,
    });
  }

  /** Returns true if the path belongs to the v2 API, in which case it handles the request. */
  handle(request: IncomingMessage, response: ServerResponse, path: string): boolean {
    if (isUnder(path, KEYS)) {
      if (!onlyMethods(request, response, KEY_METHODS)) return true;
      this.#setClusterId(response);
      this.#keys.handle(request, response, path.slice(KEYS.length));
    } else if (isUnder(path, MEMBERS)) {
      if (!onlyMethods(request, response, MEMBER_METHODS)) return true;
      this.#setClusterId(response);
      this.#members.members(request, response, path.slice(MEMBERS.length + 1));
    } else if (path === '/v2/machines') this.#members.machines(request, response);
    else if (STATS.test(path)) {
      if (!onlyMethods(request, response, ['GET'])) return true;
      this.#members.stats(request, response, path.slice('/v2/stats/'.length));
    } else return false;
    return true;
  }

  #setClusterId(response: ServerResponse): void {
    const id = this.#clusterId();
    if (id !== null) response.setHeader('X-Etcd-Cluster-Id', id);
  }

  endWaits(): void {
    this.#keys.endWaits();
  }
}

function isUnder(path: string, prefix: string): boolean {
  return path === prefix || path.startsWith(`${prefix}/`);
}
