/**
 * Gives each sampled call a span, which the handler finds in `headers.trace` and forwards to the
 * next process as `traceparent` metadata.
 *
 * Streams that last until the client ends them (watches and keepalives) have no span, because it
 * could last for days. Their metadata is forwarded unchanged.
 */
import {
  type CallHandler,
  type CallObserver,
  type RequestHeaders,
  TraceMetadata,
  type Tracer,
  observeCall,
  observeUnary,
} from '@conclave/base';
import { METHOD_ROWS_BY_PATH } from '@conclave/wire';

/**
 * Wraps `handler` with tracing, or returns it unchanged if there is no tracer. `mayBegin` is false
 * if another Conclave process has already decided whether to sample a request without a context.
 */
export function tracedHandler(
  handler: CallHandler,
  tracer: Tracer | null,
  mayBegin: boolean,
): CallHandler {
  if (tracer === null) return handler;
  const observer = (headers: RequestHeaders): CallObserver => ({
    headers,
    started: () => tracer.call(headers, mayBegin),
  });
  const mayTrace = ({ method, metadata }: RequestHeaders): boolean =>
    (mayBegin || metadata.has(TraceMetadata.PARENT)) &&
    METHOD_ROWS_BY_PATH.get(method)?.rule.kind !== 'stream';
  return {
    open: (call) =>
      mayTrace(call.headers)
        ? observeCall(handler, observer(call.headers), call)
        : handler.open(call),
    unary: (headers) =>
      mayTrace(headers)
        ? observeUnary(handler, observer(headers))
        : (handler.unary?.(headers) ?? null),
  };
}
