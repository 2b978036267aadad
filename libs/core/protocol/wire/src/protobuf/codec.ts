import type { Reader } from './reader.js';

/**
 * The interface of a generated message codec.
 *
 * Encoding computes the size first and writes the message once. Decoded `bytes` fields are views:
 * they keep the input alive, and the input must not be modified afterwards.
 */
export interface Codec<T> {
  /** Full protobuf name, e.g. `etcdserverpb.PutRequest`. */
  readonly typeName: string;
  /** Returns a message with proto3 defaults for the missing fields. */
  create(fields?: Partial<T>): T;
  sizeOf(message: T): number;
  /** Writes at offset `at` and returns the end offset. `out` must have `sizeOf` bytes free. */
  write(message: T, out: Uint8Array, at: number): number;
  encode(message: T): Uint8Array;
  /** Reads fields into `message` until the reader's end. */
  merge(reader: Reader, message: T): void;
  /** Decodes `bytes[lo, hi)`. Throws only `DecodeError`. */
  decode(bytes: Uint8Array, lo?: number, hi?: number): T;
}

/** One method of a gRPC service. */
export interface MethodDescriptor<Request = unknown, Response = unknown> {
  /** gRPC path, e.g. `/etcdserverpb.KV/Put`. */
  readonly path: string;
  /** Full service name, e.g. `etcdserverpb.KV`. */
  readonly service: string;
  readonly name: string;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
  /** The JSON gateway's POST paths for this method. Empty if it is available only over gRPC. */
  readonly httpPaths: readonly string[];
}

export function describeMethod<Request, Response>(
  path: string,
  request: Codec<Request>,
  response: Codec<Response>,
  streams: 'client' | 'server' | 'both' | 'none',
  ...httpPaths: string[]
): MethodDescriptor<Request, Response> {
  const [, service = '', name = ''] = path.split('/');
  const clientStreaming = streams === 'client' || streams === 'both';
  const serverStreaming = streams === 'server' || streams === 'both';
  return { path, service, name, request, response, clientStreaming, serverStreaming, httpPaths };
}
