export interface JsonGatewayLimits {
  /** Largest request message, as for gRPC. */
  readonly messageBytesMax: number;
  /** JSON text of one message; longer than the message itself by base64 and names. */
  readonly bodyBytesMax: number;
  /** Of all requests that are being read, together. */
  readonly heldBytesMax: number;
  /** Requests being read or answered at a time. */
  readonly callsMax: number;
  /** A message must be complete so long after its first byte. */
  readonly bodyMs: number;
  /** A client that takes nothing for this long is cut off. */
  readonly stalledMs: number;
  /** Of one answer: above it the handler waits. */
  readonly callCreditBytes: number;
  /** A call whose handler ignores that ends once so much waits. */
  readonly callQueueBytesMax: number;
}

const MIB = 1024 * 1024;

/** `messageBytesMax`: as for gRPC. */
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
