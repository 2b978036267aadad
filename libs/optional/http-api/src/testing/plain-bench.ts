/** The plain HTTP API on a loopback port, in front of production members and a gateway on virtual time. */
import { randomBytes } from 'node:crypto';
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { setTimeout as nextTimer } from 'node:timers/promises';
import { type CallHandler, NO_PROBE, encodeUtf8, formatSessionUuid } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { KvService } from '@conclave/wire';
import { MemoryLinks } from '../../../../../apps/gateway/src/testing/memory-links.js';
import { ApiCluster } from '../../../../core/server/api/src/testing/api-cluster.js';
import { StubMember } from '../../../../core/transport/client-endpoints/src/testing/stub-member.js';
import { jsonEndpoint } from '../endpoints.js';
import { plainEndpoint } from '../plain/plain-api.js';
import type { PlainLimits } from '../plain/plain-limits.js';
import { EventStream } from './event-stream.js';

export const SERVERS = ['member', 'gateway'] as const;
export type Server = (typeof SERVERS)[number];
export const LISTED_ORIGIN = 'https://app.example';

type Headers = Record<string, string>;

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** The status, followed by the code of an error. */
  readonly outcome: string;
}

export class PlainBench {
  readonly cluster = new ApiCluster().settle();
  readonly links: MemoryLinks;
  /** The method of each call that has reached the member or the router. */
  readonly calls: string[] = [];
  /** Runs before each such call. */
  beforeCall: ((method: string) => unknown) | null = null;
  endpoints!: ClientEndpoints;
  port = 0;
  #shutdown: Promise<void> | undefined;
  readonly #agent = new Agent({ keepAlive: true });

  private constructor() {
    const { cluster } = this;
    const urls = cluster.members.map(({ peerUrl }) => peerUrl);
    this.links = new MemoryLinks(cluster, urls);
    for (const member of cluster.members) this.links.link(member);
    this.links.advance(200);
  }

  static async start(server: Server, limits: Partial<PlainLimits> = {}): Promise<PlainBench> {
    const bench = new PlainBench();
    const { cluster, links, calls } = bench;
    const inner =
      server === 'gateway' ? links.gateway.router : cluster.clientPort(cluster.followers[0]!);
    const record = (path: string): void => {
      const method = path.replace(/.*\//, '');
      calls.push(method);
      bench.beforeCall?.(method);
    };
    const handler: CallHandler = {
      open(call) {
        record(call.headers.method);
        return inner.open(call);
      },
      unary(headers) {
        const unary = inner.unary?.(headers) ?? null;
        if (unary !== null) record(headers.method);
        return unary;
      },
    };
    bench.endpoints = new ClientEndpoints(
      { cors: ['*', LISTED_ORIGIN], requestTimeoutMs: 50_000 },
      { handler, view: new StubMember(), probe: NO_PROBE, exposition: () => '' },
      [plainEndpoint(limits), jsonEndpoint],
    );
    bench.port = (await bench.endpoints.listen('http://127.0.0.1:0')).port;
    return bench;
  }

  get machine() {
    return this.cluster.currentLeader.running.machine;
  }

  /** Writes without HTTP, and returns the revision. */
  put(key: string, value: string): number {
    const fields = { key: encodeUtf8(key), value: encodeUtf8(value) };
    return this.cluster.ok(KvService.put, fields).header?.revision ?? 0;
  }

  newWriteId(): Headers {
    const nowMs = this.cluster.currentLeader.running.clock.wallMs();
    return { 'write-id': formatSessionUuid(nowMs, randomBytes(10).toString('hex')) };
  }

  compact(): void {
    this.cluster.ok(KvService.compact, { revision: this.machine.store.revision });
    this.links.advance(200);
  }

  /** Advances virtual time until `check` returns true. Between the steps, sockets are read. */
  async until(check: () => boolean): Promise<void> {
    for (const endMs = performance.now() + 50_000; !check(); await nextTimer(1)) {
      if (performance.now() > endMs) throw new Error(`timed out: ${String(check)}`);
      this.links.advance(20);
    }
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = (): boolean => (isSettled = true);
    promise.then(settled, settled);
    await this.until(() => isSettled);
    return promise;
  }

  /** `line` is a method and a path, which is sent as it is. */
  open(line: string, headers: Headers = {}, body?: string | Buffer): Promise<IncomingMessage> {
    const [method, path] = line.split(' ');
    const options = { host: '127.0.0.1', port: this.port, agent: this.#agent };
    return new Promise((resolve, reject) => {
      request({ ...options, method, path, headers }, resolve)
        .on('error', reject)
        .end(body);
    });
  }

  /** Does not advance time. */
  async begin(line: string, headers: Headers = {}, body?: string | Buffer): Promise<Reply> {
    const response = await this.open(line, headers, body);
    const bytes = Buffer.concat(await response.toArray());
    const [status, text] = [response.statusCode ?? 0, bytes.toString()];
    const code = status >= 400 && text ? (JSON.parse(text) as { code: string }).code : '';
    return { status, headers: response.headers, bytes, text, outcome: `${status} ${code}`.trim() };
  }

  send(line: string, headers: Headers = {}, body?: string | Buffer): Promise<Reply> {
    return this.settle(this.begin(line, headers, body));
  }

  async outcome(line: string, headers: Headers = {}, body?: string | Buffer): Promise<string> {
    return (await this.send(line, headers, body)).outcome;
  }

  /** Resolves once the stream has a first event. With `earlier`, it continues that stream. */
  async subscribe(query: string, headers: Headers = {}, earlier?: EventStream) {
    const resumed = earlier ? { 'last-event-id': earlier.lastId } : {};
    const opened = this.open(`GET /api/events?${query}`, { ...resumed, ...headers });
    const stream = new EventStream(await this.settle(opened), earlier?.state);
    await this.until(() => stream.events.length > 0);
    return stream;
  }

  /** A lease cleanup outlives its request. Without virtual time, its call would run until its timeout. */
  close(): Promise<void> {
    this.#agent.destroy();
    return this.settle(this.shutdown());
  }

  shutdown(): Promise<void> {
    return (this.#shutdown ??= new Promise((resolve) => this.endpoints.shutdown(5_000, resolve)));
  }
}

export function basic(name: string, password = name): Headers {
  return { authorization: `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}` };
}
