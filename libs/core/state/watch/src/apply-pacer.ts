/**
 * Slows applying, and with it the writers, before this member makes a watcher fall behind.
 *
 * A watcher whose outbox fills must read its events from history. That costs more than live
 * delivery, so an overloaded member would never catch up, and a compaction would cancel the watcher.
 * Four things fill an outbox although its client reads at full speed, and each has a rule:
 *
 * - Sockets are written between event-loop iterations, so applying yields after a burst of events.
 * - A client's flow-control window opens once per iteration, so bursts are smaller while it is closed.
 * - Responses wait for previous values, so applying waits for a read that is overdue.
 * - History reads take several iterations each, so applying yields often while they do not keep up.
 *
 * No rule waits for a client. A slow client's watchers are parked, and cause no reads.
 */
import type { Scheduler } from '@conclave/base';

/** The events between two yields, and those that may queue behind a read, as shares of an outbox. */
const BURST_SHARE = 1 / 8;
const OVERDUE_SHARE = 1 / 2;
/** Below the initial window of HTTP/2, which gRPC clients do not widen for a server that has slowed down. */
const BLOCKED_BURST_BYTES = 56 * 1024;
/** The revisions between two yields while history reads are urgent. */
const CATCH_UP_REVISIONS = 32;

export interface PacedWork {
  /** The value of `deliveredBytes` when the oldest pending read of a previous value began. */
  oldestReadAt(): number | undefined;
  isCatchingUp(): boolean;
}

export class ApplyPacer {
  /** The size of all events that were delivered live. An event counts once for all its watchers. */
  deliveredBytes = 0;
  readonly #outboxBytes: number;
  readonly #scheduler: Scheduler;
  readonly #work: PacedWork;
  #yieldedAtBytes = 0;
  #revisions = 0;
  #blockedBytes = 0;
  #resume: (() => void) | null = null;

  constructor(outboxBytes: number, scheduler: Scheduler, work: PacedWork) {
    this.#outboxBytes = outboxBytes;
    this.#scheduler = scheduler;
    this.#work = work;
  }

  /** `blockedBytes` is the most that was queued for one watcher whose stream has no credit. */
  published(deliveredBytes: number, blockedBytes: number): void {
    this.#blockedBytes += blockedBytes;
    this.deliveredBytes += deliveredBytes;
    if (this.#work.isCatchingUp()) this.#revisions++;
  }

  get mustWait(): boolean {
    const burstBytes = this.deliveredBytes - this.#yieldedAtBytes;
    return burstBytes > this.#outboxBytes * BURST_SHARE || this.#revisions >= CATCH_UP_REVISIONS;
  }

  /** Like `mustWait`, but only advisable while few entries wait to be applied. */
  get shouldWait(): boolean {
    return this.#blockedBytes > BLOCKED_BURST_BYTES;
  }

  /** Calls `resume` in a later iteration, once no read is overdue. It replaces an earlier one. */
  wait(resume: () => void): void {
    this.#yieldedAtBytes = this.deliveredBytes;
    this.#revisions = 0;
    this.#blockedBytes = 0;
    this.#resume = resume;
    this.readFinished();
  }

  readFinished(): void {
    const resume = this.#resume;
    if (resume === null) return;
    const queuedBytes = this.deliveredBytes - (this.#work.oldestReadAt() ?? Infinity);
    if (queuedBytes > this.#outboxBytes * OVERDUE_SHARE) return;
    this.#resume = null;
    this.#scheduler.yieldTo(resume);
  }
}
