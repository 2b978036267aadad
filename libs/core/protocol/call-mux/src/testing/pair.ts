/** An in-memory socket pair that delivers messages in the next event-loop iteration. */
import { DeadlineWheel } from '@conclave/base';
import { type LinkFrame, decodeLinkFrames } from '@conclave/wire';
import type { FrameSocketEvents, MessageSocket } from '../message-socket.js';
import type { CallsOptions, CallsPorts } from '../options.js';

export const TEST_CALLS: CallsOptions = Object.freeze({
  callBufferedBytesMax: 1024 * 1024,
  callBatchBytes: 256 * 1024,
  callCreditBytes: 256 * 1024,
  requestBytesMax: 4 * 1024 * 1024,
  responseBytesMax: 64 * 1024 * 1024,
  callsMax: 1_000,
  linkBytesMax: 64 * 1024 * 1024,
});

/** An event loop and clock that the test advances manually. */
export class FakeEventLoop {
  nowMs = 0;
  readonly #tasks: (() => void)[] = [];
  #ticks = new Set<() => void>();

  readonly ports: CallsPorts = {
    scheduler: { yieldTo: (task) => void this.#tasks.push(task) },
    deadlines: new DeadlineWheel(
      () => this.nowMs,
      (_ms, task) => {
        this.#ticks.add(task);
        return () => this.#ticks.delete(task);
      },
    ),
  };

  /** A periodic timer is active. */
  get isTicking(): boolean {
    return this.#ticks.size > 0;
  }

  later(task: () => void): void {
    this.#tasks.push(task);
  }

  /** Runs tasks until none is left. */
  run(): void {
    for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) task();
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const tick of [...this.#ticks]) tick();
    this.run();
  }
}

export class TestSocket implements MessageSocket {
  readonly rttMs = 1;
  isClosed = false;
  bufferedBytes = 0;
  other: TestSocket | null = null;
  events: FrameSocketEvents | null = null;
  /** The frames sent, grouped by socket message. */
  readonly sent: LinkFrame[][] = [];
  reason = '';
  readonly #loop: FakeEventLoop;

  constructor(loop: FakeEventLoop) {
    this.#loop = loop;
  }

  static pair(loop: FakeEventLoop): [TestSocket, TestSocket] {
    const ends: [TestSocket, TestSocket] = [new TestSocket(loop), new TestSocket(loop)];
    ends[0].other = ends[1];
    ends[1].other = ends[0];
    return ends;
  }

  send(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.sent.push(decodeLinkFrames(bytes));
    this.#loop.later(() => {
      if (this.other?.isClosed === false) this.other.events?.message(bytes);
    });
  }

  sendAndNotify(bytes: Uint8Array): void {
    this.send(bytes);
    this.#loop.later(() => this.events?.drained());
  }

  close(reason: string): void {
    this.destroy(reason);
  }

  destroy(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.reason = reason;
    this.#loop.later(() => this.other?.destroy(reason));
    this.events?.closed(reason, 'broken');
  }
}
