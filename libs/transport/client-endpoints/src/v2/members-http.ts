/** Serves `/v2/members` and `/v2/machines` through the Cluster service, and `/v2/stats`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type CallHandler, Status, type StatusCode, hexId, quoteText } from '@conclave/base';
import { type LocalCaller, callOnce, memberUrlError } from '@conclave/sockets';
import {
  EtcdError,
  ClusterService,
  MaintenanceService,
  type Member,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberRemoveRequest,
  MemberUpdateRequest,
  StatusRequest,
  StatusResponse,
  V2Service,
  V2StatsRequest,
  V2StatsResponse,
} from '@conclave/wire';

import { PLAIN_TEXT, onlyMethods, sendBody, sendError } from '../http/http-response.js';

import type { V2Authenticator } from './v2-authenticator.js';
import { JSON_TYPE, isAuthError } from './key-error.js';
import type { BodyReader } from './request-body.js';

export interface MembersPorts {
  /** Serves the Cluster, Maintenance and V2 services. */
  readonly handler: CallHandler;
  readonly bodies: BodyReader;
  readonly authenticator: V2Authenticator;
  readonly requestTimeoutMs: number;
}

const MEMBERS = '/v2/members';
const MACHINES = '/v2/machines';
const BODY_ERRORS = {
  'too-large': 'it is too large',
  'too-many': 'too many concurrent requests',
  'too-slow': 'timed out',
} as const;

/** Sends `{"message":...}`, the error format of every v2 path except `/v2/keys`. */
export function sendMessage(response: ServerResponse, status: number, message: string): void {
  sendBody(response, status, JSON_TYPE, `{"message":${quoteText(message)}}`);
}

type OnResponse = (bytes: Uint8Array) => void;

export class MembersHttp {
  readonly #ports: MembersPorts;

  constructor(ports: MembersPorts) {
    this.#ports = ports;
  }

  machines(request: IncomingMessage, response: ServerResponse): void {
    if (!onlyMethods(request, response, ['GET', 'HEAD'])) return;
    this.#authenticate(request, response, MACHINES, (caller) => {
      this.#list(response, caller, (members) => {
        const urls = members.flatMap((member) => member.clientURLs).sort();
        sendBody(response, 200, PLAIN_TEXT, urls.join(', '));
      });
    });
  }

  /** `name`: `self`, `leader` or `store`. */
  stats(request: IncomingMessage, response: ServerResponse, name: string): void {
    this.#authenticate(request, response, `/v2/stats/${name}`, (caller) => {
      const stats = V2StatsRequest.encode({ name });
      this.#call(response, V2Service.stats.path, stats, caller, (bytes) => {
        const { json } = V2StatsResponse.decode(bytes);
        if (json === '') sendMessage(response, 403, 'not current leader');
        else sendBody(response, 200, JSON_TYPE, json);
      });
    });
  }

  /** `rest` is the path after `/v2/members/`. The caller has validated the method. */
  members(request: IncomingMessage, response: ServerResponse, rest: string): void {
    this.#authenticate(request, response, MEMBERS, (caller) => {
      if (request.method === 'GET') this.#get(response, rest, caller);
      else if (request.method === 'POST') this.#add(request, response, caller);
      else if (rest === '') sendError(response, 405, 'Method Not Allowed');
      else this.#change(request, response, rest, caller);
    });
  }

  #authenticate(
    request: IncomingMessage,
    response: ServerResponse,
    route: string,
    next: (caller: LocalCaller) => void,
  ): void {
    this.#ports.authenticator.authenticate(request, route, (caller) => {
      if (response.destroyed) return;
      if (caller === null) sendMessage(response, 401, 'Insufficient credentials');
      else next(caller);
    });
  }

  #get(response: ServerResponse, rest: string, caller: LocalCaller): void {
    if (rest !== '' && rest !== 'leader') {
      sendMessage(response, 404, 'Not found');
      return;
    }
    this.#list(response, caller, (members) => {
      if (rest === '') {
        const list = members.map(memberJson).join(',');
        sendBody(response, 200, JSON_TYPE, `{"members":[${list}]}\n`);
      } else this.#leader(response, members, caller);
    });
  }

  #leader(response: ServerResponse, members: readonly Member[], caller: LocalCaller): void {
    const status = StatusRequest.encode(StatusRequest.create());
    this.#call(response, MaintenanceService.status.path, status, caller, (bytes) => {
      const { leader } = StatusResponse.decode(bytes);
      const member = members.find(({ ID }) => ID === leader);
      if (member === undefined) sendMessage(response, 503, 'During election');
      else sendBody(response, 200, JSON_TYPE, `${memberJson(member)}\n`);
    });
  }

  #add(request: IncomingMessage, response: ServerResponse, caller: LocalCaller): void {
    this.#peerUrls(request, response, (peerURLs) => {
      const add = MemberAddRequest.encode(MemberAddRequest.create({ peerURLs }));
      this.#call(response, ClusterService.memberAdd.path, add, caller, (bytes) => {
        const { member } = MemberAddResponse.decode(bytes);
        if (member === null) sendMessage(response, 500, 'Internal Server Error');
        else sendBody(response, 201, JSON_TYPE, `${memberJson(member)}\n`);
      });
    });
  }

  #change(
    request: IncomingMessage,
    response: ServerResponse,
    rest: string,
    caller: LocalCaller,
  ): void {
    const isId = /^[0-9a-fA-F]{1,16}$/.test(rest);
    if (!isId) {
      sendMessage(response, 404, `No such member: ${rest}`);
      return;
    }
    const ID = BigInt(`0x${rest}`);
    const done = (): void => {
      response.statusCode = 204;
      response.end();
    };
    const notFound = `No such member: ${hexId(ID)}`;
    if (request.method === 'DELETE') {
      const remove = MemberRemoveRequest.encode(MemberRemoveRequest.create({ ID }));
      this.#call(response, ClusterService.memberRemove.path, remove, caller, done, notFound);
      return;
    }
    this.#peerUrls(request, response, (peerURLs) => {
      const update = MemberUpdateRequest.encode(MemberUpdateRequest.create({ ID, peerURLs }));
      this.#call(response, ClusterService.memberUpdate.path, update, caller, done, notFound);
    });
  }

  #list(
    response: ServerResponse,
    caller: LocalCaller,
    onResponse: (members: readonly Member[]) => void,
  ): void {
    const list = MemberListRequest.encode(MemberListRequest.create());
    this.#call(response, ClusterService.memberList.path, list, caller, (bytes) => {
      onResponse(MemberListResponse.decode(bytes).members);
    });
  }

  #call(
    response: ServerResponse,
    path: string,
    request: Uint8Array,
    caller: LocalCaller,
    onResponse: OnResponse,
    notFound = EtcdError.MEMBER_NOT_FOUND,
  ): void {
    const { handler, requestTimeoutMs } = this.#ports;
    callOnce(
      handler,
      path,
      request,
      requestTimeoutMs,
      (code, message, bytes) => {
        if (response.destroyed) return;
        if (code === Status.OK && bytes !== null) {
          onResponse(bytes);
          return;
        }
        // The cached token may have expired, so the next request logs in again.
        if (isAuthError(message)) this.#ports.authenticator.evict(response.req);
        sendCallError(response, code, message, notFound);
      },
      caller,
    );
  }

  /** Reads the peer URLs from the request body, or responds with an error. */
  #peerUrls(
    request: IncomingMessage,
    response: ServerResponse,
    read: (urls: string[]) => void,
  ): void {
    const type = (request.headers['content-type'] ?? '').split(';', 1)[0]?.trim().toLowerCase();
    if (type !== JSON_TYPE) {
      sendMessage(response, 415, `Bad Content-Type ${type}, accept ${JSON_TYPE}`);
      return;
    }
    this.#ports.bodies.read(request, (body) => {
      if (typeof body === 'string') {
        sendMessage(response, 400, `cannot read the request body: ${BODY_ERRORS[body]}`);
        return;
      }
      const { urls, error } = parsePeerUrls(body);
      if (error !== null) sendMessage(response, 400, error);
      else read(urls);
    });
  }
}

function sendCallError(
  response: ServerResponse,
  code: StatusCode,
  message: string,
  notFound: string,
): void {
  if (isAuthError(message)) sendMessage(response, 401, 'Insufficient credentials');
  else if (message === EtcdError.PEER_URLS_EXIST)
    sendMessage(response, 409, 'membership: peerURL exists');
  else if (code === Status.NOT_FOUND) sendMessage(response, 404, notFound);
  else sendMessage(response, 500, 'Internal Server Error');
}

function memberJson({ ID, name, peerURLs, clientURLs }: Member): string {
  const list = (urls: readonly string[]): string => `[${urls.map(quoteText).join(',')}]`;
  const urls = `"peerURLs":${list(peerURLs)},"clientURLs":${list(clientURLs)}`;
  return `{"id":"${hexId(ID)}","name":${quoteText(name)},${urls}}`;
}

function parsePeerUrls(body: Buffer): { readonly urls: string[]; readonly error: string | null } {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body.toString('utf8'));
  } catch (error) {
    return { urls: [], error: (error as Error).message };
  }
  const given = (parsed as { peerURLs?: unknown } | null)?.peerURLs ?? [];
  if (!Array.isArray(given) || !given.every((url) => typeof url === 'string')) {
    return { urls: [], error: 'peerURLs must be an array of strings' };
  }
  const urls = given.map((url: string) => url.trim());
  if (urls.length === 0) return { urls, error: 'no valid URLs given' };
  return { urls, error: urls.map(memberUrlError).find((error) => error !== null) ?? null };
}
