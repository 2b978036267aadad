export interface JsonGatewayLimits {
  /** Largest request message, as for gRPC. */
  readonly messageBytesMax: number;
  /** The JSON text of one message, which base64 and field names make larger than the message. */
  readonly bodyBytesMax: number;
  /** The total size of all partly received messages. */
  readonly heldBytesMax: number;
  /** Concurrent requests. */
  readonly callsMax: number;
  /** The time allowed for receiving one message. */
  readonly bodyMs: number;
  /** A client that reads nothing for this long is disconnected. */
  readonly stalledMs: number;
  /** Queued response bytes per call above which backpressure applies. */
  readonly callCreditBytes: number;
  /** Queued response bytes per call at which the call is aborted. */
  readonly callQueueBytesMax: number;
}

const MIB = 1024 * 1024;

export function jsonGatewayLimits(messageBytesMax: number): JsonGatewayLimits {
  return Object.freeze({
    messageBytesMax,
    bodyBytesMax: 8 * messageBytesMax,
    heldBytesMax: Math.max(128 * MIB, 16 * messageBytesMax),
    callsMax: 16_384,
    bodyMs: 60_000,
    stalledMs: 30_000,
    callCreditBytes: 256 * 1024,
    callQueueBytesMax: 64 * MIB,
  });
}
