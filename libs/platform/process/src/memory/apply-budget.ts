/** Applies the process-wide parts of a memory budget, and logs the budget. */
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { Probe } from '@conclave/base';
import { SYSTEM_CLOCK } from '../host.js';
import { fixMmapThreshold, limitMallocArenas } from './glibc.js';
import { HeapSizer, heapUsage, isHeapSmall } from './heap-sizer.js';
import { MallocTrimmer } from './malloc-trimmer.js';
import type { GatewayBudget, HeapBudget, MemberBudget } from './memory-budget.js';
import type { MemoryLimit } from './memory-limit.js';

/** Below this limit, a member has no headroom for free memory that glibc retains. */
const SMALL_LIMIT_BYTES = 512 * 2 ** 20;

export function applyMemoryBudget(
  limit: MemoryLimit,
  budget: MemberBudget | GatewayBudget,
  probe: Probe,
): void {
  if ('engineBytes' in budget) {
    limitMallocArenas();
    if (limit.bytes < SMALL_LIMIT_BYTES) fixMmapThreshold();
  }
  observeCollections(budget);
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
function observeCollections(budget: HeapBudget): void {
  const nodeOptions = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  const isSizedByOperator = /semi[-_]space/.test(nodeOptions);
  const sizer = isSizedByOperator ? null : new HeapSizer(budget, setFlagsFromString);
  const trimmer = new MallocTrimmer({
    ...SYSTEM_CLOCK,
    busyMs: () => performance.eventLoopUtilization().active,
  });
  new PerformanceObserver(() => {
    const usage = heapUsage();
    sizer?.adjust(usage);
    if (!isHeapSmall(usage)) trimmer.trimIfDue();
  }).observe({ entryTypes: ['gc'] });
}
