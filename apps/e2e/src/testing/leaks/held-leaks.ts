/** Clients that leak what they hold open: watches, streams, waiting calls and connections. */
import { Agent, type ClientRequest, request } from 'node:http';
import { encodeUtf8 } from '@conclave/base';
import {
  ElectionService,
  HealthService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  WatchCreateRequest,
  type WatchRequest,
  WatchService,
} from '@conclave/wire';
import type { RawClient, RawWatch } from '../clients/raw-client.js';
import { until } from '../process.js';
import type { Create } from './leak.js';
import { TTL_SECONDS } from './stored-leaks.js';

/** A server counts connections and HTTP requests by host, so the bystander needs another address. */
const LEAKING_HOST = '127.0.0.2';
const NAME = encodeUtf8('leak');

/** One service, with a gRPC connection and an HTTP connection that it opens before it begins to leak. */
export class LeakingClient {
  readonly grpc: RawClient;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1, localAddress: LEAKING_HOST });
  readonly #leakingAgent = new Agent({ keepAlive: true, localAddress: LEAKING_HOST });
  readonly #releases: (() => void)[] = [];

  constructor(grpc: RawClient) {
    this.grpc = grpc;
  }

  /** Writes on both connections. */
  async write(): Promise<void> {
    await this.grpc.put({ key: encodeUtf8('written') });
    await firstResponse(this.#request('PUT', '/api/keys/written', this.#agent).end('1'));
  }

  hold(release: () => void): void {
    this.#releases.push(release);
  }

  /** Opens a call, and resolves with its first response. The call stays open. */
  open<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
  ): Promise<Response> {
    const stream = this.grpc.streamBytes(method.path);
    this.hold(() => stream.cancel());
    stream.write(method.request.encode(method.request.create(fields)));
    if (!method.clientStreaming) stream.end();
    return new Promise((resolve, reject) => {
      stream.on('data', (bytes: Uint8Array) => resolve(method.response.decode(bytes)));
      stream.on('error', reject);
    });
  }

  /** Sends a request, and keeps its connection. An unfinished response occupies that connection. */
  http(method: string, path: string, agent = this.#leakingAgent): ClientRequest {
    const sent = this.#request(method, path, agent);
    this.hold(() => {
      sent.destroy();
      agent.destroy();
    });
    return sent;
  }

  /** Closes everything that it has leaked. */
  release(): void {
    for (const release of this.#releases.splice(0)) release();
  }

  close(): void {
    this.release();
    this.#agent.destroy();
  }

  #request(method: string, path: string, agent: Agent): ClientRequest {
    return request(`http://${this.grpc.endpoint}${path}`, { method, agent });
  }
}

/** Resolves with the body once it contains `expected`. Rejects if the response fails or ends without it. */
function firstResponse(sent: ClientRequest, expected = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    sent.on('error', reject).on('response', (response) => {
      const { statusCode = 0 } = response;
      let body = '';
      const check = (): void => void (statusCode < 300 && body.includes(expected) && resolve(body));
      response.setEncoding('utf8').on('error', reject);
      response.on('data', (text: string) => {
        body += text;
        check();
      });
      response.on('end', () => reject(new Error(`HTTP ${statusCode}: ${body}`)));
      check();
    });
  });
}

function watchRequest(index: number): WatchRequest {
  const createRequest = WatchCreateRequest.create({ key: encodeUtf8(`leak/${index}`) });
  return { requestUnion: { $case: 'createRequest', createRequest } };
}

/** All watches share a stream, which the server must not end. It responds in the order of the requests. */
function watches(client: LeakingClient): Create {
  const pending: ((error: string) => void)[] = [];
  let stream: RawWatch | null = null;
  const open = (): RawWatch => {
    client.hold(() => {
      stream?.close();
      stream = null;
    });
    return client.grpc.watch({
      response: ({ created, cancelReason }) => void (created && pending.shift()?.(cancelReason)),
      end: (error) =>
        pending.splice(0).forEach((done) => done(`the stream ended with ${error?.code}`)),
    });
  };
  return (index) =>
    new Promise<void>((resolve, reject) => {
      pending.push((error) => (error === '' ? resolve() : reject(new Error(error))));
      (stream ??= open()).send(watchRequest(index));
    });
}

/** A stream sends the current state before it opens its watch, so a refusal is a later `error` event. */
function subscribers(client: LeakingClient): Create {
  const refusals: Error[] = [];
  client.hold(() => refusals.splice(0));
  return async (index) => {
    const sent = client.http('GET', `/api/events?key=leak/${index}`).end();
    firstResponse(sent, 'event: put').catch((error: Error) => {
      if (error.message.includes('event: error')) refusals.push(error);
    });
    await firstResponse(sent, 'event: sync');
    if (refusals[0] !== undefined) throw refusals[0];
  };
}

/** Each call waits behind the first one. It has been accepted once its key exists. */
function waiters(method: MethodDescriptor<{ name: Uint8Array; lease: bigint }, unknown>) {
  return (client: LeakingClient): Create =>
    async (index) => {
      const { ID: lease } = await client.grpc.leaseGrant(BigInt(index + 1), TTL_SECONDS);
      const key = encodeUtf8(`leak/${lease.toString(16)}`);
      let refusal: Error | null = null;
      client.open(method, { name: NAME, lease }).catch((error: Error) => (refusal = error));
      await until(async () => {
        if (refusal !== null) throw refusal;
        return (await client.grpc.range({ key })).count === 1;
      });
    };
}

/** Prepares a case, and returns the operation that leaks. */
export type HeldCase = (client: LeakingClient) => Create | Promise<Create>;

export const HELD_CASES = {
  watches,
  'watch-streams': (client) => async (index) => {
    const { cancelReason } = await client.open(WatchService.watch, watchRequest(index));
    if (cancelReason !== '') throw new Error(cancelReason);
  },
  async 'keepalive-streams'(client) {
    const { ID } = await client.grpc.leaseGrant(0n, TTL_SECONDS);
    return () => client.open(LeaseService.leaseKeepAlive, { ID });
  },
  'lock-waiters': waiters(LockService.lock),
  candidates: waiters(ElectionService.campaign),
  async observers(client) {
    const { ID: lease } = await client.grpc.leaseGrant(0n, TTL_SECONDS);
    await client.grpc.call(ElectionService.campaign, { name: NAME, lease });
    return () => client.open(ElectionService.observe, { name: NAME });
  },
  'health-watches': (client) => () => client.open(HealthService.watch, {}),
  'http-subscribers': subscribers,
  'json-streams': (client) => async (index) => {
    const body = JSON.stringify({ create_request: { key: btoa(`leak/${index}`) } });
    const text = await firstResponse(client.http('POST', '/v3/watch').end(body), '}}');
    if (!text.includes('"created":true}')) throw new Error(text);
  },
  'v2-waits': (client) => (index) =>
    firstResponse(client.http('GET', `/v2/keys/leak/${index}?wait=true`).end()),
  connections: (client) => () => {
    const agent = new Agent({ keepAlive: true, localAddress: LEAKING_HOST });
    return firstResponse(client.http('GET', '/version', agent).end());
  },
} satisfies Record<string, HeldCase>;
