/** Limits for client WebSockets. Those that also exist for gRPC have the same values. */
import type { CallsOptions } from '@conclave/call-mux';
import type { GrpcLimits } from '@conclave/grpc';

export interface SocketLimits extends CallsOptions {
  /** The time allowed between the upgrade and the client's hello. */
  readonly helloMs: number;
  /** The ping interval, which keeps proxies from closing an idle connection. */
  readonly pingMs: number;
  /** A connection that receives nothing for this long is closed. */
  readonly livenessMs: number;
  /** The time allowed for the close handshake. */
  readonly closeMs: number;
  readonly connectionsMax: number;
  /** The largest WebSocket message. An SDK batch is at most 256 KiB plus one frame. */
  readonly payloadBytesMax: number;
  /** The rate limit for cancellations by the client. */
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
