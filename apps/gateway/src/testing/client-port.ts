/** The production client endpoints on a loopback port, and a client for each of their protocols. */
import { Agent, request as httpRequest } from 'node:http';
import {
  type CallHandler,
  type Channel,
  type Metadata,
  NO_PROBE,
  type RequestHeaders,
  STATUS_NAMES,
  Status,
} from '@conclave/base';
import { ClientEndpoints, type ClientEndpointsPorts } from '@conclave/client-endpoints';
import { GrpcChannel } from '@conclave/grpc-client';
import { jsonEndpoint, plainEndpoint, socketEndpoint } from '@conclave/http-api';
import { v2Endpoint } from '@conclave/v2-http';
import {
  METHODS_BY_HTTP_PATH,
  type MethodDescriptor,
  WatchResponse,
  WatchService,
} from '@conclave/wire';
import { WebSocket } from 'ws';
import { SocketChannel, socketUrl } from '../../../../libs/client/sdk/src/dial/socket-channel.js';
import type { WebSocketLike } from '../../../../libs/client/sdk/src/dial/web-socket.js';
import { StubMember } from '../../../../libs/core/transport/client-endpoints/src/testing/stub-member.js';
import { MessagePlans } from '../../../../libs/optional/http-api/src/json/message-plan.js';
import { writeMessage } from '../../../../libs/optional/http-api/src/json/message-writer.js';

export const PROTOCOLS = ['gRPC', 'WebSocket', 'JSON'] as const;
export type Protocol = (typeof PROTOCOLS)[number];

/** The outcome of a call that got a response. Any other outcome is the text of an error. */
export const SERVED = 'served';

export const JSON_ROUTES = new Map(
  [...METHODS_BY_HTTP_PATH].map(([route, { path }]) => [path, route]),
);
const PLANS = new MessagePlans();

export class ClientPort {
  /** The number of calls that have reached the handler. */
  arrived = 0;
  readonly #endpoints: ClientEndpoints;
  readonly #agent = new Agent({ keepAlive: true });
  #url = '';
  #channels: Record<'gRPC' | 'WebSocket', Channel & { close(): void }> | null = null;

  constructor(handler: CallHandler, budget: Pick<ClientEndpointsPorts, 'ledger'> = {}) {
    const ports = { handler: this.#counted(handler), view: new StubMember(), probe: NO_PROBE };
    const optional = [socketEndpoint, jsonEndpoint, plainEndpoint(), v2Endpoint];
    this.#endpoints = new ClientEndpoints(
      {},
      { ...ports, ...budget, exposition: () => '' },
      optional,
    );
  }

  async listen(): Promise<this> {
    const url = (this.#url = (await this.#endpoints.listen('http://127.0.0.1:0')).url);
    const open = (address: string) => new WebSocket(address) as unknown as WebSocketLike;
    const socket = new SocketChannel(socketUrl(url), open, 60_000);
    this.#channels = { gRPC: new GrpcChannel(url), WebSocket: socket };
    return this;
  }

  get url(): string {
    return this.#url;
  }

  close(): Promise<void> {
    for (const channel of Object.values(this.#channels ?? {})) channel.close();
    this.#agent.destroy();
    return new Promise((resolve) => this.#endpoints.shutdown(0, resolve));
  }

  /** Resolves with the outcome of the first response. A watcher that is canceled is not served. */
  call(
    protocol: Protocol,
    method: MethodDescriptor,
    request: object,
    metadata: Metadata,
  ): Promise<string> {
    if (protocol === 'JSON') {
      const body = writeMessage(PLANS.of(method.request.typeName), request);
      const headers = [...metadata].map(([name, value]) => [`grpc-metadata-${name}`, value]);
      return this.http(
        'POST',
        JSON_ROUTES.get(method.path) ?? '',
        Object.fromEntries(headers),
        body,
      );
    }
    return new Promise((resolve) => {
      const call = this.#channels?.[protocol].open(method.path, metadata, null, {
        message(bytes) {
          const isWatch = method.path === WatchService.watch.path;
          resolve((isWatch && WatchResponse.decode(bytes).cancelReason) || SERVED);
        },
        ended: (code, text) =>
          resolve(code === Status.OK ? SERVED : `${STATUS_NAMES[code]} ${text}`),
        drained() {},
      });
      call?.send(method.request.encode(request));
      if (!method.clientStreaming) call?.halfClose();
    });
  }

  http(method: string, route: string, headers: Record<string, string>, body = ''): Promise<string> {
    return new Promise((resolve, reject) => {
      const options = { method, headers, agent: this.#agent };
      const request = httpRequest(`${this.#url}${route}`, options, (response) => {
        const status = response.statusCode ?? 0;
        const decide = (text: Buffer | string = ''): void => {
          const isError = status >= 300 || /"(error|cancel_reason)"/.test(String(text));
          resolve(isError ? `HTTP ${status} ${String(text).trim()}` : SERVED);
        };
        response.once('data', decide).once('end', decide).on('error', reject);
      });
      request.on('error', reject).end(body);
    });
  }

  #counted(handler: CallHandler): CallHandler {
    return {
      open: (call) => {
        const events = handler.open(call);
        this.arrived++;
        return events;
      },
      unary: (headers: RequestHeaders) => {
        const unary = handler.unary?.(headers) ?? null;
        if (unary === null) return null;
        return {
          handle: (...call) => {
            this.arrived++;
            return unary.handle(...call);
          },
          flush: () => unary.flush(),
        };
      },
    };
  }
}
