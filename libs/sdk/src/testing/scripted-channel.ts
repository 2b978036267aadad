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
export type Scripted =
  | { readonly end: StatusCode; readonly text?: string; readonly origin?: EndOrigin }
  | { readonly answer: object }
  | 'silence';

export interface Asked {
  readonly url: string;
  readonly method: string;
  readonly metadata: Metadata;
  readonly timeoutMs: number | null;
}

export class ScriptedEndpoints {
  readonly asked: Asked[] = [];
  answer: (asked: Asked) => Scripted = () => ({ answer: {} });

  readonly dial = (url: string): ClosableChannel => ({
    open: (method, metadata, timeoutMs, events) => {
      const asked = { url, method, metadata, timeoutMs };
      this.asked.push(asked);
      return this.#play(asked, events);
    },
    close() {},
  });

  get urls(): string[] {
    return this.asked.map(({ url }) => url);
  }

  #play(asked: Asked, events: ClientCallEvents): ClientCall {
    const { method, timeoutMs } = asked;
    const said = this.answer(asked);
    const late = (): void =>
      events.ended(Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'lost');
    if (said === 'silence') {
      if (timeoutMs !== null) setTimeout(late, timeoutMs);
    } else {
      queueMicrotask(() => {
        if ('end' in said) return events.ended(said.end, said.text ?? '', said.origin);
        const codec = METHODS_BY_PATH.get(method)?.response;
        events.message(codec?.encode(codec.create(said.answer)) ?? new Uint8Array());
        events.ended(Status.OK, '');
      });
    }
    return NO_CALL;
  }
}
