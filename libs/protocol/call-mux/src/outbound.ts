/** What waits to leave of one Call, and how far it is. `CallScheduler` alone changes it. */
import { Fifo, LongMessage, type StatusCode } from '@conclave/base';
import type { OpenFrame } from '@conclave/wire';

export type Message = Uint8Array | LongMessage;
export type Item = Message | OpenFrame | { readonly type: 'half-close' } | EndItem;

export interface EndItem {
  readonly type: 'end';
  readonly status: StatusCode;
  readonly message: string;
}

export function isMessage(item: Item): item is Message {
  return item instanceof Uint8Array || item instanceof LongMessage;
}

export interface OutboundEvents {
  drained(): void;
  /** The `end` frame left: nothing of the Call is to come. */
  ended(): void;
}

/** The sending half of one Call. */
export class OutboundQueue {
  readonly callId: number;
  readonly events: OutboundEvents;
  credit: number;
  /** Something of the Call was handed to the socket. */
  isSent = false;
  readonly items = new Fifo<Item>();
  /** Message bytes in `items`. */
  queuedBytes = 0;
  /** Bytes of the first item that have left. */
  at = 0;
  inRing = false;
  isDropped = false;
  /** A `send` answered false: tell when there is room again. */
  needsDrain = false;
  /** Waits until the other side has room for one more Call. */
  isHeld = false;

  constructor(callId: number, credit: number, events: OutboundEvents) {
    this.callId = callId;
    this.credit = credit;
    this.events = events;
  }
}
