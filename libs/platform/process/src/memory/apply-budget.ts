/** Applies the process-wide parts of a memory budget, and logs the budget. */
import { getHeapStatistics } from 'node:v8';
import type { Probe } from '@conclave/base';
import { sizeHeap } from './heap-sizer.js';
import type { GatewayBudget, MemberBudget } from './memory-budget.js';
import type { MemoryLimit } from './memory-limit.js';

export function applyMemoryBudget(
  limit: MemoryLimit,
  budget: MemberBudget | GatewayBudget,
  probe: Probe,
): void {
  sizeHeap(budget);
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
