/** What a client may cost by a WebSocket: the same as by gRPC, where both know the limit. */
import type { CallsOptions } from '@conclave/call-mux';
import type { GrpcLimits } from '@conclave/grpc';

export interface SocketLimits extends CallsOptions {
  /** From the accepted connection to its hello. */
  readonly helloMs: number;
  /** A ping this often, so that proxies on the way keep a quiet connection; see `livenessMs`. */
  readonly pingMs: number;
  /** A connection from which nothing came for so long is given up. */
  readonly livenessMs: number;
  /** How long a client may take to agree to the end of its connection. */
  readonly closeMs: number;
  readonly connectionsMax: number;
  /** Largest WebSocket message: a batch of the SDK has 256 KiB and a frame. */
  readonly payloadBytesMax: number;
  /** Calls given up by the client: burst, and how many a second in the long run. */
  readonly cancelBurst: number;
  readonly cancelsPerSecond: number;
}

const KIB = 1024;

export function socketLimits(grpc: GrpcLimits): SocketLimits {
  return Object.freeze({
    helloMs: 5_000,
    pingMs: 20_000,
    livenessMs: 60_000,
    closeMs: 1_000,
    connectionsMax: grpc.connectionsMax,
    payloadBytesMax: 512 * KIB,
    cancelBurst: grpc.resetBurst,
    cancelsPerSecond: grpc.resetsPerSecond,
    callBufferedBytesMax: KIB * KIB,
    callBatchBytes: 256 * KIB,
    callCreditBytes: grpc.callCreditBytes,
    requestBytesMax: grpc.messageBytesMax,
    responseBytesMax: 0x7fff_ffff,
    callsMax: grpc.concurrentStreamsMax,
    linkBytesMax: 2 * grpc.connectionQueueBytesMax,
  });
}
