/**
 * A gRPC client that sends exactly what a test specifies, on one connection and without retries. It
 * works with both Conclave and etcd.
 */
import {
  Client,
  type ClientDuplexStream,
  Metadata,
  type ServiceError,
  credentials,
  status,
} from '@grpc/grpc-js';
import {
  type CompactionRequest,
  type CompactionResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type HashKVResponse,
  KvService,
  LeaseService,
  type LeaseGrantResponse,
  type LeaseRevokeResponse,
  MaintenanceService,
  type MethodDescriptor,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type StatusResponse,
  type TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';

const DEADLINE_MS = 10_000;

export interface RawClientOptions {
  /** Deadline of each unary call. */
  readonly deadlineMs?: number;
  /** Maximum response size. Unlimited by default. */
  readonly responseBytesMax?: number;
  /** The CA and client certificate in PEM format. The default is plaintext. */
  readonly tls?: { readonly ca: Buffer; readonly cert?: Buffer; readonly key?: Buffer };
}

/** A call that ended with an error status. */
export class RawCallError extends Error {
  override readonly name = 'RawCallError';
  readonly code: number;
  readonly text: string;

  constructor(path: string, code: number, text: string) {
    super(`${path}: ${status[code] ?? code}: ${text}`);
    this.code = code;
    this.text = text;
  }
}

/** The encoded response of a call, or its error status. */
export type RawResult =
  | { readonly ok: true; readonly body: Uint8Array }
  | { readonly ok: false; readonly code: number; readonly text: string };

export interface WatchEvents {
  response(response: WatchResponse): void;
  /** Called once, as the last callback. The error is null if the stream ended normally. */
  end(error: RawCallError | null): void;
}

/** One Watch stream, which can carry any number of watches. */
export class RawWatch {
  readonly #stream: ClientDuplexStream<WatchRequest, WatchResponse>;
  #ended = false;

  constructor(stream: ClientDuplexStream<WatchRequest, WatchResponse>, events: WatchEvents) {
    this.#stream = stream;
    const end = (error: RawCallError | null): void => {
      if (this.#ended) return;
      this.#ended = true;
      events.end(error);
    };
    stream.on('data', (response: WatchResponse) => {
      if (!this.#ended) events.response(response);
    });
    stream.on('error', (error: ServiceError) => end(asRawError(WatchService.watch.path, error)));
    stream.on('end', () => end(null));
  }

  create(fields: Partial<WatchCreateRequest>): void {
    const createRequest = WatchRequest.create({
      requestUnion: { $case: 'createRequest', createRequest: withDefaults(fields) },
    });
    this.send(createRequest);
  }

  cancel(watchId: number): void {
    this.send({ requestUnion: { $case: 'cancelRequest', cancelRequest: { watchId } } });
  }

  progress(): void {
    this.send({ requestUnion: { $case: 'progressRequest', progressRequest: {} } });
  }

  send(request: WatchRequest): void {
    if (!this.#ended) this.#stream.write(request);
  }

  /** Cancels the stream without calling `end`. */
  close(): void {
    this.#ended = true;
    this.#stream.on('error', () => undefined);
    this.#stream.cancel();
  }
}

export class RawClient {
  readonly endpoint: string;
  readonly #client: Client;
  readonly #deadlineMs: number;

  /** `endpoint` is `host:port` or an HTTP URL. The client connects on first use. */
  constructor(endpoint: string, options: RawClientOptions = {}) {
    this.endpoint = endpoint.replace(/^https?:\/\//, '');
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS;
    const { tls } = options;
    const trust =
      tls === undefined
        ? credentials.createInsecure()
        : credentials.createSsl(tls.ca, tls.key, tls.cert);
    this.#client = new Client(this.endpoint, trust, {
      'grpc.max_receive_message_length': options.responseBytesMax ?? -1,
      'grpc.max_send_message_length': -1,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.min_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 250,
    });
  }

  put(fields: Partial<PutRequest>): Promise<PutResponse> {
    return this.call(KvService.put, fields);
  }

  range(fields: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.call(KvService.range, fields);
  }

  deleteRange(fields: Partial<DeleteRangeRequest>): Promise<DeleteRangeResponse> {
    return this.call(KvService.deleteRange, fields);
  }

  txn(fields: Partial<TxnRequest>): Promise<TxnResponse> {
    return this.call(KvService.txn, fields);
  }

  compact(fields: Partial<CompactionRequest>): Promise<CompactionResponse> {
    return this.call(KvService.compact, fields);
  }

  /** Revision 0 means the latest. */
  hashKv(revision = 0): Promise<HashKVResponse> {
    return this.call(MaintenanceService.hashKV, { revision });
  }

  status(): Promise<StatusResponse> {
    return this.call(MaintenanceService.status, {});
  }

  /** With ID 0 the server chooses the ID. The TTL is in seconds. */
  leaseGrant(id: bigint, ttl: number): Promise<LeaseGrantResponse> {
    return this.call(LeaseService.leaseGrant, { ID: id, TTL: ttl });
  }

  leaseRevoke(id: bigint): Promise<LeaseRevokeResponse> {
    return this.call(LeaseService.leaseRevoke, { ID: id });
  }

  watch(events: WatchEvents, metadata: Readonly<Record<string, string>> = {}): RawWatch {
    const { path, request, response } = WatchService.watch;
    const stream = this.#client.makeBidiStreamRequest(
      path,
      (message: WatchRequest) => Buffer.from(request.encode(message)),
      (bytes: Buffer) => response.decode(bytes),
      metadataOf(metadata),
    );
    return new RawWatch(stream, events);
  }

  /** Calls a unary method. Rejects with RawCallError. */
  call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Response> {
    const { path, request, response } = method;
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        (message: Request) => Buffer.from(request.encode(message)),
        (bytes: Buffer) => response.decode(bytes),
        request.create(fields),
        metadataOf(metadata),
        { deadline: Date.now() + this.#deadlineMs },
        (error, response) => {
          if (error !== null) reject(asRawError(path, error));
          else resolve(response as Response);
        },
      );
    });
  }

  /** Calls a server-streaming method. Throws RawCallError if the stream fails. */
  async *stream<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request>,
  ): AsyncGenerator<Response, void, undefined> {
    const { path, request, response } = method;
    const stream = this.#client.makeServerStreamRequest(
      path,
      (message: Request) => Buffer.from(request.encode(message)),
      (bytes: Buffer) => response.decode(bytes),
      request.create(fields),
      { deadline: Date.now() + this.#deadlineMs },
    );
    try {
      for await (const message of stream) yield message as Response;
    } catch (error) {
      throw asRawError(path, error as ServiceError);
    }
  }

  /** Calls a unary method with an arbitrary body, and returns the encoded response. */
  callBytes(
    path: string,
    body: Uint8Array,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        (bytes: Uint8Array) => Buffer.from(bytes),
        (bytes: Buffer) => new Uint8Array(bytes),
        body,
        metadataOf(metadata),
        { deadline: Date.now() + this.#deadlineMs },
        (error, response) => {
          if (error !== null) reject(asRawError(path, error));
          else resolve(response as Uint8Array);
        },
      );
    });
  }

  /** Like `callBytes`, but returns an error status instead of rejecting. */
  async tryCallBytes(
    path: string,
    request: Uint8Array,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<RawResult> {
    try {
      return { ok: true, body: await this.callBytes(path, request, metadata) };
    } catch (error) {
      if (!(error instanceof RawCallError)) throw error;
      return { ok: false, code: error.code, text: error.text };
    }
  }

  /** Opens a bidirectional stream of encoded messages. The caller must read and close it. */
  streamBytes(
    path: string,
    metadata: Readonly<Record<string, string>> = {},
  ): ClientDuplexStream<Uint8Array, Uint8Array> {
    return this.#client.makeBidiStreamRequest(
      path,
      (bytes: Uint8Array) => Buffer.from(bytes),
      (bytes: Buffer) => new Uint8Array(bytes),
      metadataOf(metadata),
    );
  }

  close(): void {
    this.#client.close();
  }
}

function metadataOf(fields: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(fields)) metadata.set(name, value);
  return metadata;
}

function asRawError(path: string, error: ServiceError): RawCallError {
  return new RawCallError(path, error.code, error.details);
}

function withDefaults(fields: Partial<WatchCreateRequest>): WatchCreateRequest {
  return {
    key: new Uint8Array(0),
    rangeEnd: new Uint8Array(0),
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
    fragment: false,
    ...fields,
  };
}
