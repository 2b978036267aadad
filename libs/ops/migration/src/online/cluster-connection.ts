import type { Client, RequestOptions } from '@conclave/sdk';
import type { MethodDescriptor } from '@conclave/wire';

/**
 * A connection to a running etcd or Conclave cluster, owned by the caller. Every call logs in first
 * if necessary. A failed call rejects with a `ClientError`; a failed login rejects with any other error,
 * so that it is never retried.
 */
export interface ClusterConnection {
  readonly urls: readonly string[];
  /** Sends a unary request, and tries each endpoint at most once. */
  request<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options?: RequestOptions,
  ): Promise<R>;
  requestStream<Q, R>(
    method: MethodDescriptor<Q, R>,
    request: Partial<Q>,
    options: RequestOptions,
  ): AsyncIterable<R>;
  openStream(url: string, method: string): Promise<BidirectionalStream>;
  client(): Promise<Client>;
  close(): void;
}

export interface BidirectionalStream extends AsyncIterable<Uint8Array> {
  /** Resolves when the stream can accept the next message. */
  send(message: Uint8Array): Promise<void>;
  cancel(): void;
}
