/** Observes the messages that a page sends over its WebSocket, and delays them like a failed network. */
import { until } from '../process.js';
import type { ConsolePage } from './console-page.js';

const HOOK = `{
  const { send } = WebSocket.prototype;
  const outbox = (globalThis.outbox = { sent: [], held: [], trigger: null });
  WebSocket.prototype.send = function (bytes) {
    const text = new TextDecoder('latin1').decode(bytes);
    const copy = bytes.slice();
    outbox.sent.push(text);
    const isHeld = outbox.trigger !== null && (outbox.held.length > 0 || text.includes(outbox.trigger));
    if (isHeld) outbox.held.push(() => send.call(this, copy));
    else send.call(this, copy);
  };
}`;

export class Outbox {
  readonly #page: ConsolePage;

  private constructor(page: ConsolePage) {
    this.#page = page;
  }

  static async attach(page: ConsolePage): Promise<Outbox> {
    await page.browser.evaluate(`${HOOK} undefined`);
    return new Outbox(page);
  }

  /** Holds the first message that contains `text`, such as a method's name, and all later ones. */
  async holdFrom(text: string): Promise<void> {
    await this.#page.browser.evaluate(`outbox.trigger = ${JSON.stringify(text)}`);
  }

  untilHolding(): Promise<void> {
    return until('a message is held', () => this.#page.browser.evaluate('outbox.held.length > 0'));
  }

  /** Delivers the held messages late, as TCP does when an outage ends. */
  async release(): Promise<void> {
    await this.#page.browser.evaluate(
      'outbox.trigger = null, outbox.held.splice(0).forEach((send) => send())',
    );
  }

  /** Returns how often `text` has been sent. */
  count(text: string): Promise<number> {
    return this.#page.browser.evaluate(
      `outbox.sent.join().split(${JSON.stringify(text)}).length - 1`,
    );
  }
}
