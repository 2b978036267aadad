import { writeFileSync } from 'node:fs';
import { NO_PROBE } from '@conclave/base';
import { applyMemoryBudget } from './apply-budget.js';
import { memberBudget } from '@conclave/memory';

/** The smallest limit of a member, which makes the heap and the allocator retain the least. */
const SMALLEST_LIMIT = { bytes: 128 * 2 ** 20, source: 'flag' } as const;

/**
 * For a process that shares a member's memory limit. Linux then also prefers to kill this one, unless
 * the member's OOM score has been raised too, as in a burstable pod.
 */
export function minimizeMemory(): void {
  applyMemoryBudget(SMALLEST_LIMIT, memberBudget(SMALLEST_LIMIT), NO_PROBE);
  try {
    writeFileSync('/proc/self/oom_score_adj', '1000');
  } catch {
    // Only Linux has this file.
  }
}
