/** Fake endpoints whose responses are scripted by the test. */
import {
  type ClientCall,
  type ClientCallEvents,
  type EndOrigin,
  type Metadata,
  NO_CALL,
  Status,
  type StatusCode,
} from '@conclave/base';
import { METHODS_BY_PATH } from '@conclave/wire';
import type { ClosableChannel } from '../calls/channels.js';

/** A status without a response, the fields of a response, or no reply at all. */
export type ScriptedReply =
  | { readonly end: StatusCode; readonly text?: string; readonly origin?: EndOrigin }
  | { readonly response: object }
  | 'silence';

export interface RecordedCall {
  readonly url: string;
  readonly method: string;
  readonly metadata: Metadata;
  readonly timeoutMs: number | null;
  message?: Uint8Array;
}

export class ScriptedEndpoints {
  readonly calls: RecordedCall[] = [];
  /** The round-trip time. With 0, a reply arrives in a microtask. */
  delayMs = 0;
  /** See `ClosableChannel.progress`. */
  progress = 0;
  reply: (call: RecordedCall) => ScriptedReply = () => ({ response: {} });

  readonly dial = (url: string): ClosableChannel => {
    const progress = (): number => this.progress;
    return {
      open: (method, metadata, timeoutMs, events) => {
        const call = { url, method, metadata, timeoutMs };
        this.calls.push(call);
        return this.#play(call, events);
      },
      close() {},
      get progress() {
        return progress();
      },
    };
  };

  get urls(): string[] {
    return this.calls.map(({ url }) => url);
  }

  #play(call: RecordedCall, events: ClientCallEvents): ClientCall {
    const { method, timeoutMs } = call;
    const reply = this.reply(call);
    const send = (message: Uint8Array): boolean => Boolean((call.message = message));
    const timeOut = (): void =>
      events.ended(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'lost');
    if (reply === 'silence') {
      const timer = timeoutMs === null ? undefined : setTimeout(timeOut, timeoutMs);
      const cancel = (): void => {
        clearTimeout(timer);
        events.ended(Status.CANCELLED, 'context canceled', 'lost');
      };
      return { ...NO_CALL, send, cancel };
    } else {
      const later = (task: () => void): unknown =>
        this.delayMs === 0 ? queueMicrotask(task) : setTimeout(task, this.delayMs);
      later(() => {
        if ('end' in reply) return events.ended(reply.end, reply.text ?? '', reply.origin);
        const codec = METHODS_BY_PATH.get(method)?.response;
        events.message(codec?.encode(codec.create(reply.response)) ?? new Uint8Array());
        events.ended(Status.OK, '');
      });
    }
    return { ...NO_CALL, send };
  }
}
