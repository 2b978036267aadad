/**
 * Makes a unary call to an in-process handler, for health checks, the v2 API and the change feed.
 */
import {
  AS_ROOT,
  type CallHandler,
  type RequestHeaders,
  peerAt,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type StreamedMessage,
  timerMs,
} from '@conclave/base';

export type CallDone = (code: StatusCode, message: string, response: Uint8Array | null) => void;

/** The identity of the caller. The default is the process itself, with root permissions. */
export type LocalCaller = Pick<RequestHeaders, 'metadata' | 'peer'> &
  Partial<Pick<RequestHeaders, 'http' | 'client' | 'isUrgent'>>;

const THIS_PROCESS: LocalCaller = Object.freeze({
  metadata: AS_ROOT,
  peer: peerAt('edge'),
  isUrgent: true,
});

/**
 * Sends `request` and calls `done` exactly once, within `timeoutMs`. Only the first response
 * message is returned. If the handler streams its response, `streamed` is called instead, if given.
 * Returns a function that cancels the call, unless it has ended.
 */
export function callOnce(
  handler: CallHandler,
  method: string,
  request: Uint8Array,
  timeoutMs: number,
  done: CallDone,
  caller = THIS_PROCESS,
  streamed?: (message: StreamedMessage) => void,
): () => void {
  let response: Uint8Array | null = null;
  let events: ServerCallEvents | null = null;
  let isEnded = false;
  const end = (code: StatusCode, message: string): void => {
    if (isEnded) return;
    isEnded = true;
    clearTimeout(timer);
    done(code, message, code === Status.OK ? response : null);
  };
  const abort = (code: StatusCode, message: string): void => {
    const open = isEnded ? null : events;
    end(code, message);
    open?.cancelled(code === Status.DEADLINE_EXCEEDED);
  };
  const timer = setTimeout(
    () => abort(Status.DEADLINE_EXCEEDED, 'context deadline exceeded'),
    timerMs(timeoutMs),
  );
  const call: ServerCall = {
    headers: { method, timeoutMs, ...caller },
    send(message) {
      response ??= message;
      return true;
    },
    end,
    pauseInput() {},
    resumeInput() {},
  };
  if (streamed !== undefined) {
    const endWithStreamed = (message: StreamedMessage): void => {
      if (isEnded) return message.cancel();
      isEnded = true;
      clearTimeout(timer);
      streamed(message);
    };
    call.endWithStreamed = endWithStreamed;
  }
  events = handler.open(call);
  // The call may end inside `open` or `message`.
  if (!isEnded) events.message(request);
  if (!isEnded) events.halfClosed();
  return () => abort(Status.CANCELLED, 'context canceled');
}
