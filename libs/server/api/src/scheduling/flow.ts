/**
 * The writes of one client at one priority, and the rule that classifies them as light or heavy.
 *
 * Load is the cost of the writes that are queued or in flight. It identifies a flood better than a
 * rate does: each connection of a flood may be slower than a well-behaved client, but it always has
 * many writes outstanding.
 */
import { Fifo } from '@conclave/base';
import type { Priority } from '@conclave/statemachine';

/** A write costs one unit, plus one for this many bytes, which take about as long to process. */
const BYTES_PER_UNIT = 4_096;

/** The load up to which a flow is light. */
export const ALLOWANCE: Readonly<Record<Priority, number>> = { high: 256, normal: 8, low: 0 };
/** The limit on an allowance that is relative to other flows. */
const RELATIVE_MAX = 256;
const CREDIT_MAX = 1_024;
/** A flow stays heavy for this long after it last exceeded its allowance. */
const HEAVY_MS = 1_000;

/** A write as the scheduler sees it. The mutable fields belong to the scheduler. */
export interface ScheduledWrite {
  readonly requestBytes: number;
  /** The arrival time. */
  readonly startMs: number;
  readonly timeoutMs: number | null;
  readonly isFinished: boolean;
  /** The index of its log entry once that is applied, otherwise 0. */
  readonly entry: number;
  /** Set while the write is in flight. */
  flow: Flow | null;
  isHeavy: boolean;
  queuedUs: number;
}

export interface QueuedWrite {
  readonly write: ScheduledWrite;
  /** The cost that was queued in its flow when it arrived. */
  readonly costAhead: number;
  start(): void;
  reject(): void;
}

/** The flows from one network address, which may spread a flood over many connections. */
export class Host {
  readonly name: string;
  flows = 0;
  /** The sum of the peak loads of its flows that are light by themselves, in one period. */
  lightLoad = 0;
  /** The number of consecutive periods in which `lightLoad` was excessive. */
  busyPeriods = 0;
  isHeavy = false;

  constructor(name: string) {
    this.name = name;
  }
}

export class Flow {
  readonly host: Host;
  readonly priority: Priority;
  load = 0;
  /** The highest load in the current period. */
  peakLoad = 0;
  lastWriteMs = 0;
  /** Earned within the allowance and spent above it, so that a stall does not make a flow heavy. */
  credit = 0;

  // The state of `FairQueue`.
  readonly queue = new Fifo<QueuedWrite>();
  queuedCost = 0;
  deficit = 0;

  readonly #allowance: number;
  #heavyUntilMs = 0;

  constructor(host: Host, priority: Priority) {
    this.host = host;
    this.priority = priority;
    this.#allowance = ALLOWANCE[priority];
  }

  /**
   * Counts a new write. A flow that is far below `floodLoad` spends no credit, because its load is
   * the result of the latency that the flood causes.
   */
  add(cost: number, nowMs: number, floodLoad: number): void {
    this.load += cost;
    this.lastWriteMs = nowMs;
    if (this.load > this.peakLoad) this.peakLoad = this.load;
    if (this.load <= this.#allowance) {
      this.credit = Math.min(CREDIT_MAX, this.credit + cost);
      return;
    }
    if (this.priority !== 'low' && this.load <= Math.min(RELATIVE_MAX, floodLoad / 2)) return;
    if (this.credit >= cost) this.credit -= cost;
    else this.#heavyUntilMs = nowMs + HEAVY_MS;
  }

  /** A flow that is waiting for a large backlog sends nothing, but is still heavy. */
  exceedsAllowance(nowMs: number): boolean {
    return nowMs < this.#heavyUntilMs || this.queuedCost > 2 * this.#allowance;
  }

  /** A flow with queued writes is heavy, so that a new write cannot overtake them. */
  isHeavy(nowMs: number): boolean {
    if (this.exceedsAllowance(nowMs) || this.queuedCost > 0) return true;
    return this.host.isHeavy && this.priority !== 'high';
  }
}

export function costOf(write: Pick<ScheduledWrite, 'requestBytes'>): number {
  return 1 + Math.floor(write.requestBytes / BYTES_PER_UNIT);
}
