/** The send queue of one call. Only `CallScheduler` modifies it. */
import { Fifo, ChunkedMessage, type StatusCode } from '@conclave/base';
import type { CreditFrame, LengthFrame, OpenFrame } from '@conclave/wire';

export type Message = Uint8Array | ChunkedMessage;
export type ControlItem =
  | OpenFrame
  | CreditFrame
  | LengthFrame
  | { readonly type: 'half-close' }
  | EndItem;
export type Item = Message | ControlItem;

export interface EndItem {
  readonly type: 'end';
  readonly status: StatusCode;
  readonly message: string;
}

export function isMessage(item: Item): item is Message {
  return item instanceof Uint8Array || item instanceof ChunkedMessage;
}

/** Returns the unsent bytes of a message that are available now. `at` bytes have been sent. */
export function availableBytes(message: Message, at: number): number {
  return message instanceof ChunkedMessage ? message.available : message.length - at;
}

export interface OutboundEvents {
  drained(): void;
  /** The `end` frame has been sent. */
  ended(): void;
}

/** The sending half of a call. */
export class OutboundQueue {
  readonly callId: number;
  readonly events: OutboundEvents;
  credit: number;
  /** Part of the call has been passed to the socket. */
  isSent = false;
  readonly items = new Fifo<Item>();
  /** The available message bytes in `items`. */
  queuedBytes = 0;
  /** The bytes of the first item that have been sent. */
  at = 0;
  inRing = false;
  isDropped = false;
  /** `send` returned false, so `drained` is due once there is credit. */
  needsDrain = false;
  /** The call is waiting for the server's concurrency limit. */
  isHeld = false;

  constructor(callId: number, credit: number, events: OutboundEvents) {
    this.callId = callId;
    this.credit = credit;
    this.events = events;
  }
}
