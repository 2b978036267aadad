/**
 * Notifies a member that a gateway ignores it, because the gateway serves another timeline. The member
 * cannot detect that itself, and would report a working gateway.
 *
 * The notice is a call without messages, which stays open for as long as it applies. A member of an
 * earlier release ends the call with UNIMPLEMENTED, so it needs no link version.
 */
import { type CallHandler, type Channel, type ClientCall, EMPTY_METADATA } from '@conclave/base';

const METHOD = '/conclave.Link/Ignore';

const noop = (): void => {};

/** Returns a function that opens or cancels the notice if its argument has changed. */
export function ignoreNotifier(channel: Channel): (isIgnored: boolean) => void {
  let call: ClientCall | null = null;
  return (isIgnored) => {
    if (isIgnored) {
      call ??= channel.open(METHOD, EMPTY_METADATA, null, {
        message: noop,
        ended: noop,
        drained: noop,
      });
    } else {
      call?.cancel();
      call = null;
    }
  };
}

/** Passes all calls to `handler`, except for the notice. */
export function withIgnoreNotice(
  handler: CallHandler,
  onChange: (isIgnored: boolean) => void,
): CallHandler {
  return {
    unary: (headers) => handler.unary?.(headers) ?? null,
    open(call) {
      if (call.headers.method !== METHOD) return handler.open(call);
      onChange(true);
      return { message: noop, halfClosed: noop, cancelled: () => onChange(false), drained: noop };
    },
  };
}
