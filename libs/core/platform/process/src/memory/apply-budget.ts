/** Applies the process-wide parts of a memory budget, and logs the budget. */
import { totalmem } from 'node:os';
import {
  type NodeGCPerformanceDetail,
  PerformanceObserver,
  constants,
  performance,
} from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import * as v8 from 'node:v8';
import { type Probe, onLargeAllocation } from '@conclave/base';
import { SYSTEM_CLOCK } from '../host.js';
import { EarlyCollector, processMemory } from './early-collector.js';
import { MallocTrimmer, fixMmapThreshold, limitMallocArenas } from './glibc.js';
import { hardLimits } from './hard-limits.js';
import type { GatewayBudget, HeapBudget, MemberBudget, MemoryLimit } from '@conclave/memory';

/** Below this limit, a member has no headroom for large buffers, or for free memory that glibc retains. */
export const SMALL_LIMIT_BYTES = 512 * 2 ** 20;
/** V8's own maximum in Node.js 24. */
const YOUNG_BYTES_MAX = 128 * 2 ** 20;

export function applyMemoryBudget(
  limit: MemoryLimit,
  budget: MemberBudget | GatewayBudget,
  probe: Probe,
): void {
  if ('engineBytes' in budget) {
    limitMallocArenas();
    if (limit.bytes < SMALL_LIMIT_BYTES) fixMmapThreshold();
  }
  const nodeOptions = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  const isSizedByOperator = /semi[-_]space/.test(nodeOptions);
  const sizer = isSizedByOperator ? null : new HeapSizer(budget, setFlagsFromString);
  observeCollections(sizer);
  const collector = new EarlyCollector(limit.bytes, processMemory(), hardLimits().totalBytes);
  onLargeAllocation((bytes) => {
    if (collector.beforeAllocating(bytes) < YOUNG_BYTES_MAX) sizer?.holdGrowth(heapUsage());
  });
  if (limit.bytes > totalmem()) {
    probe.log('warn', "--memory-limit exceeds the machine's memory; the caches may exhaust it", {
      'limit-bytes': limit.bytes,
      'machine-bytes': totalmem(),
    });
  }
  const sizes = Object.entries(budget).map(([name, bytes]: [string, number]) => {
    return [name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`), bytes] as const;
  });
  probe.log('info', 'memory budget', {
    'limit-bytes': limit.bytes,
    'limit-source': limit.source,
    ...Object.fromEntries(sizes),
    'heap-limit-bytes': getHeapStatistics().heap_size_limit,
  });
}

/** Needs no timer, so an idle server does not wake up for it. */
function observeCollections(sizer: HeapSizer | null): void {
  const trimmer = new MallocTrimmer({
    ...SYSTEM_CLOCK,
    busyMs: () => performance.eventLoopUtilization().active,
  });
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) sizer?.scavenged();
      else if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) sizer?.fullyCollected();
    }
    const usage = heapUsage();
    sizer?.adjust(usage);
    if (!isHeapSmall(usage)) trimmer.trimIfDue(usage.externalBytes);
  }).observe({ entryTypes: ['gc'] });
}

export interface HeapUsage {
  /** The capacity of both semi-spaces. */
  readonly youngBytes: number;
  /** The objects in all other spaces. */
  readonly oldBytes: number;
  /** Buffers outside the heap. */
  readonly externalBytes: number;
}

/** A server that has only started uses less than this in its old generation and buffers. */
const SMALL_HEAP_BYTES = 48 * 2 ** 20;
/** A large heap may always grow by this much, which bounds the CPU time of full collections. */
const GROWTH_PERCENT_MIN = 30;
/** Within the budget, growth follows the buffers, which hold the caches and the packed key index. */
const GROWTH_BYTES_MIN = 16 * 2 ** 20;
const GROWTH_PER_BUFFER_BYTE = 0.4;
/** Outside this range of scavenges per full collection, the minimum growth doubles or halves. */
const SCAVENGES_MIN = 4;
const SCAVENGES_MAX = 16;
/** How full the young generation is at a scavenge, by default and while the growth is raised. */
const SCAVENGE_PERCENT = 80;
const EARLY_SCAVENGE_PERCENT = 20;
/** V8 also runs up to this many full collections in a row when a server becomes idle. */
const IDLE_COLLECTIONS_MAX = 3;
/** V8 reports a capacity without page headers, which is slightly below a power of two. */
const CAPACITY_TOLERANCE = 0.9;
/** The long steps of a large request end within this many event-loop iterations that collect. */
const HELD_ADJUSTMENTS = 16;

/**
 * Keeps the V8 heap within a budget.
 *
 * V8 reads its size limits only when the process starts, but it reads its growth rates at every
 * collection, so this class adjusts those. V8 counts new buffers as old-generation growth. By
 * default, a small heap that handles large values therefore runs several full collections per
 * second, while a large heap grows to four times its live size. Growth therefore follows the
 * retained buffers, and rises if short-lived buffers trigger full collections before scavenges can
 * free them. Scavenges then also start earlier, because they are much cheaper than full collections.
 *
 * V8 allocates directly in the old generation wherever most objects have survived a collection. After
 * one burst of queued requests, that applies to all later requests and the buffers that they
 * reference, so this class disables pretenuring.
 *
 * Changing a V8 flag invalidates compiled code caches, so nothing changes before the first load.
 */
export class HeapSizer {
  readonly #budget: HeapBudget;
  readonly #setFlag: (flag: string) => void;
  #isYoungFull = false;
  #heldAdjustments = 0;
  #hasHadLoad = false;
  /** 0 selects V8's own heuristic. */
  #growthPercent = 0;
  #growthBytesMin = GROWTH_BYTES_MIN;
  #scavengePercent = SCAVENGE_PERCENT;
  /** Since the last full collection. An early one counts in proportion. */
  #scavenges = 0;
  /** Consecutive full collections that followed fewer than `SCAVENGES_MIN` scavenges. */
  #earlyCollections = 0;

  constructor(budget: HeapBudget, setFlag: (flag: string) => void) {
    this.#budget = budget;
    this.#setFlag = setFlag;
  }

  scavenged(): void {
    this.#scavenges += this.#scavengePercent / SCAVENGE_PERCENT;
  }

  fullyCollected(): void {
    const bytes = this.#growthBytesMin;
    this.#earlyCollections = this.#scavenges < SCAVENGES_MIN ? this.#earlyCollections + 1 : 0;
    if (this.#scavenges > SCAVENGES_MAX) {
      this.#growthBytesMin = Math.max(GROWTH_BYTES_MIN, bytes / 2);
    } else if (this.#earlyCollections > IDLE_COLLECTIONS_MAX) {
      this.#growthBytesMin = Math.min(this.#budget.oldGenerationGrowthBytes, 2 * bytes);
    }
    this.#scavenges = 0;
  }

  /**
   * Stops the young generation from growing for a while. Collections are reported only between tasks,
   * so one task that creates many objects could otherwise grow it to V8's maximum.
   */
  holdGrowth(usage: HeapUsage): void {
    this.#heldAdjustments = HELD_ADJUSTMENTS;
    this.adjust(usage);
  }

  /** Call after each collection. */
  adjust(usage: HeapUsage): void {
    const { youngBytes, oldBytes } = usage;
    const { youngGenerationBytes, oldGenerationGrowthBytes } = this.#budget;
    const isHeld = this.#heldAdjustments > 0;
    if (isHeld) this.#heldAdjustments--;
    const isYoungFull = isHeld || youngBytes >= youngGenerationBytes * CAPACITY_TOLERANCE;
    if (isYoungFull !== this.#isYoungFull) {
      this.#isYoungFull = isYoungFull;
      this.#setFlag(`--semi-space-growth-factor=${isYoungFull ? 1 : 2}`);
    }
    if (!this.#hasHadLoad) {
      this.#hasHadLoad =
        isYoungFull || !isHeapSmall(usage) || this.#growthBytesMin > GROWTH_BYTES_MIN;
      if (!this.#hasHadLoad) return;
      this.#setFlag('--no-allocation-site-pretenuring');
    }
    const isRaised = this.#growthBytesMin > GROWTH_BYTES_MIN;
    const scavengePercent = isRaised ? EARLY_SCAVENGE_PERCENT : SCAVENGE_PERCENT;
    if (scavengePercent !== this.#scavengePercent) {
      this.#scavengePercent = scavengePercent;
      this.#setFlag(`--minor-gc-task-trigger=${scavengePercent}`);
    }
    const wantedBytes = Math.max(
      this.#growthBytesMin,
      usage.externalBytes * GROWTH_PER_BUFFER_BYTE,
    );
    const tens = Math.round((10 * Math.min(wantedBytes, oldGenerationGrowthBytes)) / oldBytes);
    const growthPercent = Math.max(GROWTH_PERCENT_MIN, 10 * tens);
    if (growthPercent === this.#growthPercent) return;
    this.#growthPercent = growthPercent;
    this.#setFlag(`--heap-growing-percent=${growthPercent}`);
  }
}

/** True for a server that has had no significant load. */
function isHeapSmall({ oldBytes, externalBytes }: HeapUsage): boolean {
  return oldBytes + externalBytes < SMALL_HEAP_BYTES;
}

function heapUsage(): HeapUsage {
  const heap = v8.getHeapStatistics();
  const young = v8.getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  const youngUsedBytes = young?.space_used_size ?? 0;
  return {
    youngBytes: 2 * (youngUsedBytes + (young?.space_available_size ?? 0)),
    oldBytes: heap.used_heap_size - youngUsedBytes,
    externalBytes: heap.external_memory,
  };
}
