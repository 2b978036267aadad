import type { RaftMessage } from '@conclave/wire';
import type { PeerTransport } from '../options.js';
import type { SlotTable } from './slot-table.js';

/** Batches outgoing messages, so that each peer receives one frame per drain, in order. */
export class Outbox {
  readonly #slots: SlotTable;
  readonly #transport: PeerTransport;
  readonly #annotate: (message: RaftMessage) => RaftMessage;
  /** By slot. */
  readonly #messages = new Map<number, RaftMessage[]>();

  /** `annotate` returns the message to send in place of its argument. */
  constructor(
    slots: SlotTable,
    transport: PeerTransport,
    annotate: (message: RaftMessage) => RaftMessage,
  ) {
    this.#slots = slots;
    this.#transport = transport;
    this.#annotate = annotate;
  }

  add(messages: readonly RaftMessage[]): void {
    for (const original of messages) {
      const message = this.#annotate(original);
      const queue = this.#messages.get(message.to);
      if (queue) queue.push(message);
      else this.#messages.set(message.to, [message]);
    }
  }

  flush(): void {
    if (this.#messages.size === 0) return;
    for (const [slot, messages] of this.#messages) {
      this.#transport.send(this.#slots.idOf(slot), messages);
    }
    this.#messages.clear();
  }
}
