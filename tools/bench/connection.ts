/** The gRPC connections of the benchmarks. They never retry a call that a server may have received. */
import * as http2 from 'node:http2';
import type { ConnectionOptions } from 'node:tls';
import { type ClientCall, type ClientCallEvents, EMPTY_METADATA } from '@conclave/base';
import { GrpcChannel } from '@conclave/grpc-client';
import { dialSocket } from '@conclave/sockets';
import {
  AuthService,
  Compare,
  CompareTarget,
  KvService,
  MaintenanceService,
  type MethodDescriptor,
  RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '@conclave/wire';
import { PIPE_MESSAGE_BYTES_MAX, UnaryPipe } from './unary-pipe.js';

export interface Credentials {
  readonly tls?: ConnectionOptions | undefined;
  readonly token?: string | undefined;
}

export interface Server extends Credentials {
  readonly urls: readonly string[];
}

export type KeyRange = Pick<RangeRequest, 'key' | 'rangeEnd'>;

/** Large enough that flow control never slows down a server. */
const WINDOW_BYTES = 2 ** 28;
const CONNECT_TIMEOUT_MS = 30_000;
const CALL_TIMEOUT_MS = 600_000;
const GRPC_PREFIX_BYTES = 5;
const GRPC_HEADERS = { 'content-type': 'application/grpc', te: 'trailers' };
const PROBE = { key: Buffer.from('/registry/health'), serializable: true };

/** `prefix` must end with a slash. */
export function prefixRange(prefix: string): KeyRange {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

export function encode<Q>({ request }: MethodDescriptor<Q, unknown>, fields: Partial<Q>) {
  return request.encode(request.create(fields));
}

/** Returns kube-apiserver's transaction: it runs `request` if the key is unchanged, or reads the key. */
export function ifUnchanged(
  key: Uint8Array,
  modRevision: number,
  request: RequestOp['request'],
): TxnRequest {
  const targetUnion = { $case: 'modRevision', modRevision } as const;
  return {
    compare: [Compare.create({ key, target: CompareTarget.MOD, targetUnion })],
    success: [{ request }],
    failure: [{ request: { $case: 'requestRange', requestRange: RangeRequest.create({ key }) } }],
  };
}

/** Connects on first use, and again after a failure. */
export class Connection {
  readonly #channel: GrpcChannel;
  readonly #options: { metadata: ReadonlyMap<string, string> };
  readonly #dial: () => UnaryPipe;
  #pipe: UnaryPipe | undefined;

  constructor(url: string, { tls, token }: Credentials = {}) {
    const limits = { windowBytes: WINDOW_BYTES, connectTimeoutMs: CONNECT_TIMEOUT_MS };
    this.#channel = new GrpcChannel(url, { ...limits, ...(tls && { tls }) });
    this.#options = { metadata: token ? new Map([['token', token]]) : EMPTY_METADATA };
    const at = new URL(this.#channel.url);
    const target = { ':scheme': at.protocol.slice(0, -1), ':authority': at.host };
    const headers = { ':method': 'POST', ...target, ...GRPC_HEADERS, ...(token && { token }) };
    this.#dial = () => new UnaryPipe(dialSocket(at, tls).setNoDelay(true), headers);
  }

  /** The cheapest call, which uses its own socket. It returns only the size of the response. */
  measure<Q>(method: MethodDescriptor<Q, unknown>, fields: Partial<Q>): Promise<number> {
    const message = encode(method, fields);
    if (message.length > PIPE_MESSAGE_BYTES_MAX)
      return this.send(method, fields).then((r) => r.length);
    if (this.#pipe?.isClosed !== false) this.#pipe = this.#dial();
    return this.#pipe.send(method.path, message);
  }

  /** Sends no deadline, and does not decode the response. */
  send<Q>(method: MethodDescriptor<Q, unknown>, fields: Partial<Q>): Promise<Uint8Array> {
    return this.#channel.unary(method.path, encode(method, fields), this.#options);
  }

  async call<Q, R>(method: MethodDescriptor<Q, R>, fields: Partial<Q> = {}): Promise<R> {
    const options = { ...this.#options, timeoutMs: CALL_TIMEOUT_MS };
    const response = await this.#channel.unary(method.path, encode(method, fields), options);
    return method.response.decode(response);
  }

  open(
    path: string,
    message: ClientCallEvents['message'],
    ended: (error: Error) => void,
  ): ClientCall {
    return this.#channel.open(path, this.#options.metadata, null, {
      message,
      ended: (code, text) => ended(new Error(`${path} ended with status ${code}: ${text}`)),
      drained: () => undefined,
    });
  }

  /** Reads one key and returns the revision: the cluster's, or the member's if `serializable`. */
  async revision(serializable = false): Promise<number> {
    return (await this.call(KvService.range, { ...PROBE, serializable })).header!.revision;
  }

  async count({ key, rangeEnd }: KeyRange, serializable = false): Promise<number> {
    return (await this.call(KvService.range, { key, rangeEnd, countOnly: true, serializable }))
      .count;
  }

  async status() {
    const status = await this.call(MaintenanceService.status);
    const id = status.header!.memberId;
    return { ...status, id, isLeader: id === status.leader };
  }

  async login(name: string, password: string): Promise<string> {
    return (await this.call(AuthService.authenticate, { name, password })).token;
  }

  close(): void {
    this.#channel.close();
    this.#pipe?.socket.destroy();
  }
}

/** Runs `work` on `count` established connections, which are spread over `urls`. */
export async function withConnections<T>(
  server: Server,
  count: number,
  work: (connection: (index: number) => Connection) => Promise<T>,
): Promise<T> {
  const { urls } = server;
  const all = Array.from(
    { length: count },
    (_, i) => new Connection(urls[i % urls.length]!, server),
  );
  try {
    // After a failure, the second request reports the reason.
    await Promise.all(
      all.map((one) => one.measure(KvService.range, PROBE).catch(() => one.revision())),
    );
    return await work((index) => all[index % count]!);
  } finally {
    for (const connection of all) connection.close();
  }
}

/**
 * Receives a response from the first URL and returns its size. The chunks are discarded as they arrive,
 * because assembling a large message would delay the other requests of this process.
 */
export function download<Q>(
  { urls, tls, token }: Server,
  method: MethodDescriptor<Q, unknown>,
  fields: Partial<Q>,
): Promise<number> {
  const message = encode(method, fields);
  const prefix = Buffer.alloc(GRPC_PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  const session = http2.connect(urls[0]!, {
    ...tls,
    settings: { initialWindowSize: WINDOW_BYTES },
  });
  session.once('connect', () => session.setLocalWindowSize(WINDOW_BYTES));
  const stream = session.request({
    ':method': 'POST',
    ':path': method.path,
    ...GRPC_HEADERS,
    token,
  });
  let bytes = 0;
  stream.end(Buffer.concat([prefix, message]));
  stream.on('data', (chunk: Buffer) => (bytes += chunk.length));
  return new Promise<number>((resolve, reject) => {
    let status: http2.IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers']) stream.on(event, (last) => (status = last));
    for (const emitter of [session, stream]) emitter.on('error', reject);
    stream.on('close', () => {
      if (status['grpc-status'] === '0') resolve(bytes);
      else reject(new Error(`${method.path} failed: ${String(status['grpc-message'])}`));
    });
  }).finally(() => session.destroy());
}
