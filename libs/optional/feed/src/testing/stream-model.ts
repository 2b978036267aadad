/**
 * A simple model of JetStream: one log, its duplicate window and the expected sequence. As in a
 * replicated stream of NATS 2.10, the window includes rejected messages. Connections deliver messages in
 * order, late or never.
 */
import { type FeedMessage, type HeaderReader, readPosition } from '../message.js';
import type { PublishResult, StreamTail } from '../publish-session.js';

export interface Stored {
  readonly sequence: number;
  readonly message: FeedMessage;
}

export function headerOf(message: FeedMessage): HeaderReader {
  const headers = new Map<string, string>(message.headers);
  headers.set('Nats-Msg-Id', message.id);
  return (name) => headers.get(name) ?? '';
}

export class StreamModel {
  readonly messages: Stored[] = [];
  lastSequence = 0;
  readonly #ids = new Map<string, number>();
  duplicates = 0;
  fenced = 0;

  receive(message: FeedMessage, expected: number): PublishResult {
    const known = this.#ids.get(message.id);
    if (known !== undefined) {
      this.duplicates++;
      return { ok: true, sequence: known, isDuplicate: true };
    }
    this.#ids.set(message.id, 0);
    if (expected !== this.lastSequence) return this.#refuse('wrong last sequence');
    this.lastSequence++;
    this.#ids.set(message.id, this.lastSequence);
    this.messages.push({ sequence: this.lastSequence, message });
    return { ok: true, sequence: this.lastSequence };
  }

  #refuse(text: string): PublishResult {
    this.fenced++;
    return { ok: false, reason: 'fenced', text };
  }

  tail(): StreamTail {
    const last = this.messages[this.messages.length - 1];
    const { lastSequence } = this;
    if (last === undefined) {
      return { type: lastSequence === 0 ? 'new' : 'emptied', lastSequence };
    }
    const position = readPosition(headerOf(last.message));
    if (position === null) throw new Error(`unreadable: ${last.message.id}`);
    const gapSequence = this.messages.findLast((m) => m.message.type === 'gap')?.sequence ?? 0;
    return { type: 'at', lastSequence, position, gapSequence, continuity: 'continues' };
  }

  /** Restarts the server, which loses the last `lost` messages and all IDs outside the window. */
  restart(lost: number, windowMessages: number): void {
    for (let i = 0; i < lost && this.messages.length > 0; i++) {
      this.messages.pop();
      this.lastSequence--;
    }
    this.forget(windowMessages);
  }

  /** Shrinks the duplicate window to the last `windowMessages` messages. */
  forget(windowMessages: number): void {
    this.#ids.clear();
    for (const { message, sequence } of this.messages.slice(
      this.messages.length - Math.min(windowMessages, this.messages.length),
    )) {
      this.#ids.set(message.id, sequence);
    }
  }

  /** Removes all messages without resetting the sequence. */
  purge(): void {
    this.messages.length = 0;
  }
}

interface Sent {
  readonly message: FeedMessage;
  readonly expected: number;
  readonly done: (result: PublishResult) => void;
}

/** A connection that delivers messages and acknowledgements in order, or not at all. */
export class ConnectionModel {
  readonly #stream: StreamModel;
  readonly #out: Sent[] = [];
  readonly #back: (() => void)[] = [];
  #open = true;

  constructor(stream: StreamModel) {
    this.#stream = stream;
  }

  send(sent: Sent): void {
    if (this.#open) this.#out.push(sent);
  }

  /** Delivers one message to the server. */
  deliver(): boolean {
    const sent = this.#out.shift();
    if (sent === undefined) return false;
    const result = this.#stream.receive(sent.message, sent.expected);
    this.#back.push(() => sent.done(result));
    return true;
  }

  acknowledge(): boolean {
    if (!this.#open) return false;
    const acknowledge = this.#back.shift();
    acknowledge?.();
    return acknowledge !== undefined;
  }

  /** Closes the client side. Messages in flight may still arrive. */
  drop(): void {
    this.#open = false;
    this.#back.length = 0;
  }

  /** Closes both sides. Messages in flight are lost. */
  lose(): void {
    this.drop();
    this.#out.length = 0;
  }
}
