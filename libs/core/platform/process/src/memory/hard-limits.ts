/** The limits that really end or stall this process. `--memory-limit` is not one of them. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { MemoryCapacity } from '@conclave/memory';
import { type CgroupLimits, type ReadFile, cgroupLimits, readOrEmpty } from './cgroup-limit.js';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
/** The range of V8's default sizes for the young generation, which its heap limit includes. */
const YOUNG_BYTES = { min: 3 * MIB, max: 192 * MIB };
const OLD_BYTES_MIN = 256 * MIB;

export interface LimitSources {
  /** What Node.js reports: the lower of the own cgroup's soft and hard limits, or else the machine's memory. */
  readonly constrainedBytes: number;
  readonly machineBytes: number;
  readonly heapSizeLimit: number;
  readonly nodeOptions: string;
  readonly read: ReadFile;
}

export function hardLimits(sources: LimitSources = processSources()): MemoryCapacity {
  const cgroup = cgroupLimits(sources.read);
  return {
    totalBytes: Math.min(ownHardBytes(sources, cgroup), cgroup?.lowestBytes ?? Infinity),
    heapBytes: oldGenerationBytes(sources),
  };
}

/**
 * The limits at which a member refuses to load its data. It tries to start above `memory.high` or the limit
 * of a parent group, where it may survive with swap, because only a running member can be emptied.
 */
export function startupLimits(sources: LimitSources = processSources()): MemoryCapacity {
  return {
    totalBytes: ownHardBytes(sources, cgroupLimits(sources.read)),
    heapBytes: oldGenerationBytes(sources),
  };
}

/** If the limit that Node.js reports is the soft one, returns the hard one. */
function ownHardBytes(
  { constrainedBytes, machineBytes }: LimitSources,
  cgroup: CgroupLimits | null,
): number {
  const bytes = cgroup?.ownSoftBytes === constrainedBytes ? cgroup.ownHardBytes : constrainedBytes;
  return Math.min(bytes, machineBytes);
}

/** V8 reports only the sum of both generations. By default, the old one gets half of the memory. */
function oldGenerationBytes({
  constrainedBytes,
  heapSizeLimit,
  nodeOptions,
}: LimitSources): number {
  const flag = (name: string): number => {
    const pattern = new RegExp(`--${name.replaceAll('-', '[-_]')}=([\\d.]+)`, 'g');
    return Number([...nodeOptions.matchAll(pattern)].at(-1)?.[1] ?? 0);
  };
  const chosen =
    (flag('max-old-space-size-percentage') / 100) * constrainedBytes ||
    flag('max-old-space-size') * MIB;
  if (chosen > 0) return Math.min(heapSizeLimit, chosen);
  // The young generation has two semi-spaces, and as much again for large objects.
  const youngBytes = 3 * flag('max-semi-space-size') * MIB;
  if (youngBytes > 0 && youngBytes < heapSizeLimit) return heapSizeLimit - youngBytes;
  const usualMax = heapSizeLimit > 4 * GIB ? 4 * GIB : 2 * GIB;
  const usual = Math.min(usualMax, Math.max(OLD_BYTES_MIN, constrainedBytes / 2));
  return Math.min(
    heapSizeLimit - YOUNG_BYTES.min,
    Math.max(heapSizeLimit - YOUNG_BYTES.max, usual),
  );
}

export function processSources(): LimitSources {
  const machineBytes = totalmem();
  return {
    constrainedBytes: Math.min(process.constrainedMemory() || Infinity, machineBytes),
    machineBytes,
    heapSizeLimit: getHeapStatistics().heap_size_limit,
    // The command line takes precedence.
    nodeOptions: [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    read: readOrEmpty,
  };
}
