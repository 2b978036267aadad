/** Tells a ledger the limits that are in force, and the size of this process. */
import type { MemoryCapacity, MemoryHost, MemoryPlan } from '@conclave/memory';
import { cgroupLimits, readOrEmpty } from './cgroup-limit.js';
import { type LimitSources, hardLimits, processSources } from './hard-limits.js';

/** The plan follows a container that is resized. V8's heap keeps the limit that it started with. */
export function memoryHost(
  planOf: (limits: MemoryCapacity) => MemoryPlan,
  sources: () => LimitSources = processSources,
): MemoryHost {
  let limits = hardLimits(sources());
  return {
    plan() {
      const present = sources();
      // A process that is out of file descriptors would otherwise appear to have no limit.
      if (cgroupLimits(present.read) !== null)
        limits = { ...limits, totalBytes: hardLimits(present).totalBytes };
      return planOf(limits);
    },
    usedBytes: () => anonymousBytes('self'),
  };
}

/**
 * The resident size without mapped files. It is 0 if the process has exited, and except on Linux. For this
 * process, pass `self`, because `/proc` may belong to another PID namespace.
 */
export function anonymousBytes(pid: number | 'self' | undefined): number {
  return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readOrEmpty(`/proc/${pid}/status`))?.[1] ?? 0);
}
