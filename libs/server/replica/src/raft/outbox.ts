import type { RaftMessage } from '@conclave/wire';
import type { PeerTransport } from '../options.js';
import type { SlotTable } from './slot-table.js';

/** Batches outgoing messages, so that each peer receives one frame per drain, in order. */
export class Outbox {
  readonly #slots: SlotTable;
  readonly #transport: PeerTransport;
  /** By slot. */
  readonly #messages = new Map<number, RaftMessage[]>();

  constructor(slots: SlotTable, transport: PeerTransport) {
    this.#slots = slots;
    this.#transport = transport;
  }

  add(messages: readonly RaftMessage[]): void {
    for (const message of messages) {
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
