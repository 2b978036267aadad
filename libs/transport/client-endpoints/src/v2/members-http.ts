/** Serves `/v2/members` and `/v2/machines` through the Cluster service, and `/v2/stats`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type CallHandler, Status, type StatusCode, hexId, quoteText } from '@conclave/base';
import { type Asker, callOnce, urlFault } from '@conclave/sockets';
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

import { PLAIN_TEXT, onlyMethods, sendBody, sendError } from '../http-answer.js';

import type { Askers } from './askers.js';
import { JSON_TYPE, isNoRight } from './key-error.js';
import type { Bodies } from './request-body.js';

export interface MembersPorts {
  /** Serves the Cluster, Maintenance and V2 services. */
  readonly handler: CallHandler;
  readonly bodies: Bodies;
  readonly askers: Askers;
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

type Answered = (bytes: Uint8Array) => void;

export class MembersHttp {
  readonly #ports: MembersPorts;

  constructor(ports: MembersPorts) {
    this.#ports = ports;
  }

  machines(request: IncomingMessage, response: ServerResponse): void {
    if (!onlyMethods(request, response, ['GET', 'HEAD'])) return;
    this.#asked(request, response, MACHINES, (asker) => {
      this.#list(response, asker, (members) => {
        const urls = members.flatMap((member) => member.clientURLs).sort();
        sendBody(response, 200, PLAIN_TEXT, urls.join(', '));
      });
    });
  }

  /** `name`: `self`, `leader` or `store`. */
  stats(request: IncomingMessage, response: ServerResponse, name: string): void {
    this.#asked(request, response, `/v2/stats/${name}`, (asker) => {
      const stats = V2StatsRequest.encode({ name });
      this.#call(response, V2Service.stats.path, stats, asker, (bytes) => {
        const { json } = V2StatsResponse.decode(bytes);
        if (json === '') sendMessage(response, 403, 'not current leader');
        else sendBody(response, 200, JSON_TYPE, json);
      });
    });
  }

  /** `rest` is the path after `/v2/members/`. The caller has validated the method. */
  members(request: IncomingMessage, response: ServerResponse, rest: string): void {
    this.#asked(request, response, MEMBERS, (asker) => {
      if (request.method === 'GET') this.#get(response, rest, asker);
      else if (request.method === 'POST') this.#add(request, response, asker);
      else if (rest === '') sendError(response, 405, 'Method Not Allowed');
      else this.#change(request, response, rest, asker);
    });
  }

  #asked(
    request: IncomingMessage,
    response: ServerResponse,
    route: string,
    go: (asker: Asker) => void,
  ): void {
    this.#ports.askers.of(request, route, (asker) => {
      if (response.destroyed) return;
      if (asker === null) sendMessage(response, 401, 'Insufficient credentials');
      else go(asker);
    });
  }

  #get(response: ServerResponse, rest: string, asker: Asker): void {
    if (rest !== '' && rest !== 'leader') {
      sendMessage(response, 404, 'Not found');
      return;
    }
    this.#list(response, asker, (members) => {
      if (rest === '') {
        const list = members.map(memberJson).join(',');
        sendBody(response, 200, JSON_TYPE, `{"members":[${list}]}\n`);
      } else this.#leader(response, members, asker);
    });
  }

  #leader(response: ServerResponse, members: readonly Member[], asker: Asker): void {
    const status = StatusRequest.encode(StatusRequest.create());
    this.#call(response, MaintenanceService.status.path, status, asker, (bytes) => {
      const { leader } = StatusResponse.decode(bytes);
      const member = members.find(({ ID }) => ID === leader);
      if (member === undefined) sendMessage(response, 503, 'During election');
      else sendBody(response, 200, JSON_TYPE, `${memberJson(member)}\n`);
    });
  }

  #add(request: IncomingMessage, response: ServerResponse, asker: Asker): void {
    this.#peerUrls(request, response, (peerURLs) => {
      const add = MemberAddRequest.encode(MemberAddRequest.create({ peerURLs }));
      this.#call(response, ClusterService.memberAdd.path, add, asker, (bytes) => {
        const { member } = MemberAddResponse.decode(bytes);
        if (member === null) sendMessage(response, 500, 'Internal Server Error');
        else sendBody(response, 201, JSON_TYPE, `${memberJson(member)}\n`);
      });
    });
  }

  #change(request: IncomingMessage, response: ServerResponse, rest: string, asker: Asker): void {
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
    const gone = `No such member: ${hexId(ID)}`;
    if (request.method === 'DELETE') {
      const remove = MemberRemoveRequest.encode(MemberRemoveRequest.create({ ID }));
      this.#call(response, ClusterService.memberRemove.path, remove, asker, done, gone);
      return;
    }
    this.#peerUrls(request, response, (peerURLs) => {
      const update = MemberUpdateRequest.encode(MemberUpdateRequest.create({ ID, peerURLs }));
      this.#call(response, ClusterService.memberUpdate.path, update, asker, done, gone);
    });
  }

  #list(
    response: ServerResponse,
    asker: Asker,
    answered: (members: readonly Member[]) => void,
  ): void {
    const list = MemberListRequest.encode(MemberListRequest.create());
    this.#call(response, ClusterService.memberList.path, list, asker, (bytes) => {
      answered(MemberListResponse.decode(bytes).members);
    });
  }

  #call(
    response: ServerResponse,
    path: string,
    request: Uint8Array,
    asker: Asker,
    answered: Answered,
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
          answered(bytes);
          return;
        }
        // The cached token may have expired, so the next request logs in again.
        if (isNoRight(message)) this.#ports.askers.forget(response.req);
        refuse(response, code, message, notFound);
      },
      asker,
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
      const { urls, fault } = peerUrlsOf(body);
      if (fault !== null) sendMessage(response, 400, fault);
      else read(urls);
    });
  }
}

function refuse(
  response: ServerResponse,
  code: StatusCode,
  message: string,
  notFound: string,
): void {
  if (isNoRight(message)) sendMessage(response, 401, 'Insufficient credentials');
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

function peerUrlsOf(body: Buffer): { readonly urls: string[]; readonly fault: string | null } {
  let parsed: unknown;
  try {
    parsed = JSON.parse(body.toString('utf8'));
  } catch (error) {
    return { urls: [], fault: (error as Error).message };
  }
  const given = (parsed as { peerURLs?: unknown } | null)?.peerURLs ?? [];
  if (!Array.isArray(given) || !given.every((url) => typeof url === 'string')) {
    return { urls: [], fault: 'peerURLs must be an array of strings' };
  }
  const urls = given.map((url: string) => url.trim());
  if (urls.length === 0) return { urls, fault: 'no valid URLs given' };
  return { urls, fault: urls.map(urlFault).find((fault) => fault !== null) ?? null };
}
