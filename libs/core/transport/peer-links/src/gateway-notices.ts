/**
 * Notifies a member of conditions that only a gateway can detect, so that health checks find them
 * without connecting to each gateway.
 *
 * A notice is a call without messages, which stays open for as long as it applies.
 */
import type { CallHandler, Channel, ClientCall, ServerCall } from '@conclave/base';

export const Notice = {
  /** The gateway ignores the member, because it serves another timeline. */
  IGNORE: '/conclave.Link/Ignore',
  /** The gateway is overloaded. The fields are `type`, `client` and `share`, as in `BusiestClientGauge`. */
  OVERLOAD: '/conclave.Link/Overload',
  /** The gateway's memory for clients is filling up. The fields are those of `MemoryUsage`. */
  MEMORY: '/conclave.Link/Memory',
  /** The gateway uses TLS. `certificates-notice.ts` has the fields. */
  CERTIFICATES: '/conclave.Link/Certificates',
} as const;

/** Null if the notice does not apply. */
export type NoticeFields = Readonly<Record<string, string>> | null;

const noop = (): void => {};
const IGNORED = { message: noop, ended: noop, halfClosed: noop, drained: noop };

/** Returns a function that replaces the notice if its argument has changed. */
export function notifier(channel: Channel, method: string): (fields: NoticeFields) => void {
  let call: ClientCall | null = null;
  let sent: NoticeFields = null;
  return (fields) => {
    if (JSON.stringify(fields) === JSON.stringify(sent)) return;
    sent = fields;
    call?.cancel();
    call = fields && channel.open(method, new Map(Object.entries(fields)), null, IGNORED);
  };
}

/** Passes all calls to `handler`, except for the notices of `method`. */
export function withNotice(
  handler: CallHandler,
  method: string,
  onChange: (fields: NoticeFields) => void,
): CallHandler {
  let current: ServerCall | null = null;
  return {
    unary: (headers) => handler.unary?.(headers) ?? null,
    open(call) {
      if (call.headers.method !== method) return handler.open(call);
      current = call;
      onChange(Object.fromEntries(call.headers.metadata));
      return { ...IGNORED, cancelled: () => current === call && onChange(null) };
    },
  };
}
