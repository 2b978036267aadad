/** Converts the write ID of a client's call to a session and a sequence number (ADR 31). */
import {
  type CallHandler,
  type ParsedWriteId,
  type RequestHeaders,
  SessionMetadata,
  Status,
  type UnaryHandler,
  WRITE_ID,
  WRITE_ID_INVALID,
  WRITE_TRAILER_BYTES,
  collectUnary,
  parseWriteId,
  readWriteTrailer,
  rejectCall,
} from '@conclave/base';
import type { MethodRow } from '@conclave/wire';

/** Returns the handler for a call with these headers, which is `target` unless the call needs an ID. */
export function withWriteId(
  target: CallHandler,
  { method, metadata }: RequestHeaders,
  { path, rule }: MethodRow,
): CallHandler {
  const text = metadata.get(WRITE_ID);
  if (text === undefined ? method === path : rule.repeat === 'always') return target;
  const id = rule.repeat === 'session' ? parseWriteId(text ?? '') : null;
  const unsupported = (): string => `conclave: ${path} does not support ${WRITE_ID}`;
  if (id === null) {
    const error = rule.repeat === 'session' ? WRITE_ID_INVALID : unsupported();
    return { open: (call) => rejectCall(call, Status.INVALID_ARGUMENT, error) };
  }
  const unary = (headers: RequestHeaders): UnaryHandler | null => {
    const session = new Map(headers.metadata).set(SessionMetadata.SESSION, id.session);
    const inner = target.unary?.({ ...headers, metadata: session }) ?? null;
    return inner && sequenced(inner, id);
  };
  return {
    unary,
    open(call) {
      const handler = unary(call.headers);
      if (handler === null) return rejectCall(call, Status.UNIMPLEMENTED, unsupported());
      return collectUnary(handler, call);
    },
  };
}

function sequenced(inner: UnaryHandler, { position }: ParsedWriteId): UnaryHandler {
  return {
    handle(responder, callId, message, timeoutMs) {
      if (position !== null) return inner.handle(responder, callId, message, timeoutMs, position);
      const trailer = readWriteTrailer(message);
      if (trailer !== null) {
        // `subarray` is several times slower on a Node.js Buffer.
        const size = message.length - WRITE_TRAILER_BYTES;
        const request = new Uint8Array(message.buffer, message.byteOffset, size);
        return inner.handle(responder, callId, request, timeoutMs, trailer);
      }
      const rejected = { callId, requestBytes: message.length, isFinished: true, cancel() {} };
      responder.onError(rejected, Status.INVALID_ARGUMENT, WRITE_ID_INVALID);
      return rejected;
    },
    flush: () => inner.flush(),
  };
}
