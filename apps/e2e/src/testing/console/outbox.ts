/** Observes the messages that a page sends over its WebSocket, and delays them like a failed network. */
import { CallFrames, encodeLinkFrames } from '@conclave/wire';
import { until } from '../process.js';
import { ConsolePage } from './console-page.js';

/**
 * Replaces the first message of each connection. With the usual framing, a repeated call has an index instead
 * of its method's name, so it could be neither counted nor held.
 */
const HELLO = encodeLinkFrames([
  { type: 'client-hello', frames: CallFrames.PLAIN, name: 'outbox' },
]);

const HOOK = `{
  const greeted = new WeakSet();
  const { send } = WebSocket.prototype;
  const outbox = (globalThis.outbox = { sent: [], held: [], trigger: null });
  WebSocket.prototype.send = function (bytes) {
    if (!greeted.has(this)) bytes = Uint8Array.of(${HELLO.join()});
    greeted.add(this);
    const text = new TextDecoder('latin1').decode(bytes);
    const copy = bytes.slice();
    outbox.sent.push(text);
    const isHeld = outbox.trigger !== null && (outbox.held.length > 0 || text.includes(outbox.trigger));
    if (isHeld) outbox.held.push(() => send.call(this, copy));
    else send.call(this, copy);
  };
}`;

/** A part of a message: text such as a method's name, or an encoded request. */
export type MessagePart = string | Uint8Array;

/** Returns an expression for `part` in the form in which the page records messages. */
function recorded(part: MessagePart): string {
  if (typeof part === 'string') return JSON.stringify(part);
  return `new TextDecoder('latin1').decode(Uint8Array.of(${part.join()}))`;
}

export class Outbox {
  readonly page: ConsolePage;

  private constructor(page: ConsolePage) {
    this.page = page;
  }

  /** Opens a page like `ConsolePage.open`. The caller closes it. */
  static async open(url: string, at: string): Promise<Outbox> {
    return new Outbox(await ConsolePage.open(url, at, HOOK));
  }

  /** Holds the first message that contains `part`, and all later ones. */
  async holdFrom(part: MessagePart): Promise<void> {
    await this.page.browser.evaluate(`outbox.trigger = ${recorded(part)}`);
  }

  untilHolding(): Promise<void> {
    return until('a message is held', () => this.page.browser.evaluate('outbox.held.length > 0'));
  }

  /** Delivers the held messages late, as TCP does when an outage ends. */
  async release(): Promise<void> {
    await this.page.browser.evaluate(
      'outbox.trigger = null, outbox.held.splice(0).forEach((send) => send())',
    );
  }

  /** Returns how often `part` has been sent. */
  count(part: MessagePart): Promise<number> {
    return this.page.browser.evaluate(`outbox.sent.join().split(${recorded(part)}).length - 1`);
  }
}
