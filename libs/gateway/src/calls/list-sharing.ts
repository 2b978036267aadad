/**
 * Serves concurrent lists with the same request and metadata from one call to a member. The metadata
 * includes the credentials, so the member's permission check applies to each client.
 *
 * A list arrives here after the scheduler has started it, so every client is still charged for its own
 * response. It waits for a slot until the next tick at most, because the member may be distant.
 */
import {
  type ChunkedMessage,
  Fifo,
  type Scheduler,
  type SharedRead,
  SharedReads,
  type SharingReader,
  StreamedMessage,
  toByteString,
} from '@conclave/base';
import type { RouterContext } from '../context.js';
import type { CallRoute } from './retrying-call.js';
import { SharedResponse } from './shared-response.js';
import { RoutedUnaryCall } from './unary-call.js';

/** The number of equal lists that run without waiting. */
const SLOTS = 2;
const REQUEST_BYTES_MAX = 4_096;
/** One response can have thousands of clients, so their writes are spread over event-loop iterations. */
const DELIVERY_BYTES_PER_ITERATION = 8 * 1024 * 1024;
/** The fixed cost of a delivery, as a number of bytes. */
const DELIVERY_COST_BYTES = 8 * 1024;

export interface SharingList extends SharingReader<SharingList> {
  readonly route: CallRoute;
  readonly request: Uint8Array;
  readonly startMs: number;
  readonly timeoutMs: number | null;
  readonly routed: Pick<RoutedUnaryCall, 'isFinished' | 'succeed' | 'finish'>;
  /** Makes a call of its own. */
  forward(nowMs: number): void;
  /** Starts the timer for the client's deadline, which may precede that of the shared call. */
  enforceDeadline(): void;
}

interface Delivery {
  readonly response: SharedResponse;
  /** Newest first. */
  readonly lists: SharingList[];
}

export class ListSharing {
  readonly #context: RouterContext;
  readonly #scheduler: Scheduler;
  readonly #reads = new SharedReads<SharingList>(SLOTS, (read) => this.#run(read));
  readonly #deliveries = new Fifo<Delivery>();
  #isDeliveryScheduled = false;

  constructor(context: RouterContext, scheduler: Scheduler) {
    this.#context = context;
    this.#scheduler = scheduler;
  }

  /** The list must call `leave` once it has a response or has ended. */
  start(list: SharingList, nowMs: number): void {
    const { route, request, timeoutMs } = list;
    const isRecorded = route.trace !== undefined || this.#context.members.hasAccessLog;
    if (isRecorded || request.length > REQUEST_BYTES_MAX) return list.forward(nowMs);
    const headers = JSON.stringify([route.requiresLeader, timeoutMs === null, ...route.metadata]);
    this.#reads.join(list, headers + toByteString(request));
  }

  leave(list: SharingList): void {
    this.#reads.leave(list);
  }

  tick(): void {
    this.#reads.startWaiting();
  }

  #run(read: SharedRead<SharingList>): void {
    const context = this.#context;
    const nowMs = context.now();
    const lists = [...read.readers];
    if (lists.length === 1 || context.admit(false) !== null) {
      for (const list of lists) list.forward(nowMs);
      return;
    }
    const last = lists.reduce((one, other) => (dueMs(other) > dueMs(one) ? other : one));
    for (const list of lists) if (dueMs(list) < dueMs(last)) list.enforceDeadline();
    // A member queues by address, and must not make the other clients wait in the queue of a busy one.
    const host = hostOf(last);
    const address = lists.every((list) => hostOf(list) === host) ? last.route.address : '';
    const call = new RoutedUnaryCall(
      context,
      { ...last.route, address },
      {
        onResponse: (_call, message) => this.#distribute(this.#reads.finish(read), message),
        onError: (_call, code, text) => {
          for (const list of this.#reads.finish(read)) list.routed.finish(code, text);
        },
      },
      0,
      last.request.length,
    );
    call.sendsAddress = true;
    read.cancel = call.cancel.bind(call);
    call.start(last.request, last.timeoutMs, nowMs - last.startMs);
  }

  #distribute(lists: SharingList[], message: Uint8Array | ChunkedMessage): void {
    // A response that does not fit into the budget is relayed at the speed of a single client.
    if (message instanceof StreamedMessage && message.missing > 0) {
      lists.shift()?.routed.succeed(message);
      for (const list of lists) list.forward(this.#context.now());
      return;
    }
    const response = new SharedResponse(this.#context.responses, message);
    this.#deliveries.push({ response, lists: lists.reverse() });
    this.#scheduleDelivery();
  }

  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled || this.#deliveries.length === 0) return;
    this.#isDeliveryScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#deliver();
      this.#isDeliveryScheduled = false;
      this.#scheduleDelivery();
    });
  }

  #deliver(): void {
    for (let left = DELIVERY_BYTES_PER_ITERATION; left > 0 && this.#deliveries.length > 0;) {
      const { response, lists } = this.#deliveries.peek() as Delivery;
      const list = lists.pop();
      if (list === undefined) this.#deliveries.shift()?.response.seal();
      else if (!list.routed.isFinished) {
        const message = response.view();
        left -= DELIVERY_COST_BYTES + message.length;
        list.routed.succeed(message);
      }
    }
  }
}

/** Either all lists of a read have a timeout, or none has. */
function dueMs({ startMs, timeoutMs }: SharingList): number {
  return startMs + (timeoutMs ?? 0);
}

function hostOf({ route: { address } }: SharingList): string {
  return address.slice(0, address.lastIndexOf(':') + 1);
}
