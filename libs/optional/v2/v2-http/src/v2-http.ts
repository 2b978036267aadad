/**
 * Routes etcd's v2 HTTP API (`--enable-v2`). Every request becomes a call to the handler, so
 * gateways and members behave identically.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  type CallHandler,
  Status,
  type StatusCode,
  hexId,
  quoteText,
  type RequestMemory,
} from '@conclave/base';
import { type LocalCaller, callOnce, memberUrlError } from '@conclave/sockets';
import {
  ClusterService,
  EtcdError,
  MaintenanceService,
  type Member,
  type MethodDescriptor,
  V2Service,
} from '@conclave/wire';
import { PLAIN_TEXT, onlyMethods, sendBody, sendError } from '@conclave/client-endpoints';
import type { BodyReader } from '@conclave/http-api';
import { V2Authenticator } from './v2-authenticator.js';
import { KeysHttp } from './keys-http.js';
import type { V2Limits } from './v2-limits.js';
import { JSON_TYPE, isAuthError } from './key-error.js';

export interface V2Ports {
  /** The gRPC handlers by service name. */
  readonly services: ReadonlyMap<string, CallHandler>;
  readonly requests: RequestMemory;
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
  readonly #members: MembersPorts;
  readonly #clusterId: () => string | null;

  constructor(limits: V2Limits, { services, requests, clusterId }: V2Ports) {
    const handler: CallHandler = {
      open: (call) => {
        const [, service = ''] = call.headers.method.split('/');
        return (services.get(service) as CallHandler).open(call);
      },
    };
    const authenticator = new V2Authenticator(handler);
    this.#clusterId = clusterId;
    this.#keys = new KeysHttp(limits, { handler, authenticator, requests });
    this.#members = { handler, bodies: this.#keys.bodies, authenticator, limits };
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
      this.#serve(response, MEMBERS, (members) => members.members(path.slice(MEMBERS.length + 1)));
    } else if (path === '/v2/machines') {
      if (!onlyMethods(request, response, ['GET', 'HEAD'])) return true;
      this.#serve(response, path, (members) => members.machines());
    } else if (STATS.test(path)) {
      if (!onlyMethods(request, response, ['GET'])) return true;
      this.#serve(response, path, (members) => members.stats(path.slice('/v2/stats/'.length)));
    } else return false;
    return true;
  }

  #serve(response: ServerResponse, route: string, next: (request: MembersRequest) => void): void {
    this.#members.authenticator.authenticate(response.req, route, (caller) => {
      if (response.destroyed) return;
      if (caller === null) sendMessage(response, 401, 'Insufficient credentials');
      else if (typeof caller === 'string') sendMessage(response, 500, caller);
      else next(new MembersRequest(this.#members, response, caller));
    });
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

export interface MembersPorts {
  /** Serves the Cluster, Maintenance and V2 services. */
  readonly handler: CallHandler;
  readonly bodies: BodyReader;
  readonly authenticator: V2Authenticator;
  readonly limits: V2Limits;
}

const BODY_ERRORS = {
  'too-large': 'it is too large',
  'too-many': 'too many concurrent requests',
  'too-slow': 'timed out',
} as const;

/** Sends `{"message":...}`, the error format of every v2 path except `/v2/keys`. */
export function sendMessage(response: ServerResponse, status: number, message: string): void {
  sendBody(response, status, JSON_TYPE, `{"message":${quoteText(message)}}`);
}

/**
 * Serves `/v2/members` and `/v2/machines` through the Cluster service, and `/v2/stats`.
 *
 * One authenticated request to a members or statistics route.
 */
class MembersRequest {
  readonly #ports: MembersPorts;
  readonly #response: ServerResponse;
  readonly #caller: LocalCaller;

  constructor(ports: MembersPorts, response: ServerResponse, caller: LocalCaller) {
    this.#ports = ports;
    this.#response = response;
    this.#caller = caller;
  }

  machines(): void {
    this.#call(ClusterService.memberList, {}, ({ members }) => {
      const urls = members.flatMap((member) => member.clientURLs).sort();
      sendBody(this.#response, 200, PLAIN_TEXT, urls.join(', '));
    });
  }

  /** `name`: `self`, `leader` or `store`. */
  stats(name: string): void {
    this.#call(V2Service.stats, { name }, ({ json }) => {
      if (json === '') sendMessage(this.#response, 403, 'not current leader');
      else sendBody(this.#response, 200, JSON_TYPE, json);
    });
  }

  /** `rest` is the path after `/v2/members/`. The caller has validated the method. */
  members(rest: string): void {
    const { method } = this.#response.req;
    if (method === 'GET') this.#get(rest);
    else if (method === 'POST') this.#add();
    else if (rest === '') sendError(this.#response, 405, 'Method Not Allowed');
    else this.#change(rest);
  }

  #get(rest: string): void {
    const response = this.#response;
    if (rest !== '' && rest !== 'leader') return sendMessage(response, 404, 'Not found');
    this.#call(ClusterService.memberList, {}, ({ members }) => {
      if (rest === '') {
        const list = members.map(memberJson).join(',');
        return sendBody(response, 200, JSON_TYPE, `{"members":[${list}]}\n`);
      }
      this.#call(MaintenanceService.status, {}, ({ leader }) => {
        const member = members.find(({ ID }) => ID === leader);
        if (member === undefined) sendMessage(response, 503, 'During election');
        else sendBody(response, 200, JSON_TYPE, `${memberJson(member)}\n`);
      });
    });
  }

  #add(): void {
    this.#peerUrls((peerURLs) => {
      this.#call(ClusterService.memberAdd, { peerURLs }, ({ member }) => {
        if (member === null) sendMessage(this.#response, 500, 'Internal Server Error');
        else sendBody(this.#response, 201, JSON_TYPE, `${memberJson(member)}\n`);
      });
    });
  }

  #change(rest: string): void {
    const response = this.#response;
    if (!/^[0-9a-fA-F]{1,16}$/.test(rest))
      return sendMessage(response, 404, `No such member: ${rest}`);
    const ID = BigInt(`0x${rest}`);
    const done = (): void => {
      response.statusCode = 204;
      response.end();
    };
    const notFound = `No such member: ${hexId(ID)}`;
    const { memberRemove, memberUpdate } = ClusterService;
    if (response.req.method === 'DELETE') this.#call(memberRemove, { ID }, done, notFound);
    else this.#peerUrls((peerURLs) => this.#call(memberUpdate, { ID, peerURLs }, done, notFound));
  }

  #call<Q, R>(
    method: MethodDescriptor<Q, R>,
    fields: Partial<Q>,
    onResponse: (result: R) => void,
    notFound = EtcdError.MEMBER_NOT_FOUND,
  ): void {
    const response = this.#response;
    const { handler, authenticator, limits } = this.#ports;
    const done = (code: StatusCode, message: string, bytes: Uint8Array | null): void => {
      if (response.destroyed) return;
      if (code === Status.OK && bytes !== null) onResponse(method.response.decode(bytes));
      else if (isAuthError(message)) {
        // The cached token may have expired, so the next request logs in again.
        authenticator.evict(response.req);
        sendMessage(response, 401, 'Insufficient credentials');
      } else if (message === EtcdError.PEER_URLS_EXIST)
        sendMessage(response, 409, 'membership: peerURL exists');
      else if (code === Status.NOT_FOUND) sendMessage(response, 404, notFound);
      else sendMessage(response, 500, 'Internal Server Error');
    };
    const request = method.request.encode(method.request.create(fields));
    if (response.destroyed) return;
    const cancel = callOnce(
      handler,
      method.path,
      request,
      limits.requestTimeoutMs,
      done,
      this.#caller,
    );
    response.once('close', cancel);
  }

  /** Reads the peer URLs from the request body, or responds with an error. */
  #peerUrls(read: (urls: string[]) => void): void {
    const response = this.#response;
    const type = (response.req.headers['content-type'] ?? '')
      .split(';', 1)[0]
      ?.trim()
      .toLowerCase();
    if (type !== JSON_TYPE)
      return sendMessage(response, 415, `Bad Content-Type ${type}, accept ${JSON_TYPE}`);
    this.#ports.bodies.read(response, (body) => {
      if (typeof body === 'string')
        return sendMessage(response, 400, `cannot read the request body: ${BODY_ERRORS[body]}`);
      const urls = parsePeerUrls(body);
      if (typeof urls === 'string') sendMessage(response, 400, urls);
      else read(urls);
    });
  }
}

function memberJson({ ID, name, peerURLs, clientURLs }: Member): string {
  const list = (urls: readonly string[]): string => `[${urls.map(quoteText).join(',')}]`;
  const urls = `"peerURLs":${list(peerURLs)},"clientURLs":${list(clientURLs)}`;
  return `{"id":"${hexId(ID)}","name":${quoteText(name)},${urls}}`;
}

/** Returns the URLs, or an error message. */
function parsePeerUrls(body: Buffer): string[] | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body.toString('utf8'));
  } catch (error) {
    return (error as Error).message;
  }
  const given = (parsed as { peerURLs?: unknown } | null)?.peerURLs ?? [];
  if (!Array.isArray(given) || !given.every((url) => typeof url === 'string'))
    return 'peerURLs must be an array of strings';
  const urls = given.map((url: string) => url.trim());
  if (urls.length === 0) return 'no valid URLs given';
  return urls.map(memberUrlError).find((error) => error !== null) ?? urls;
}
