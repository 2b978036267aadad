/** Reads the limit from which a server sizes its caches, its queues and its heap. */
import { totalmem } from 'node:os';
import { parseBytes } from '@conclave/base';
import type { MemoryLimit } from '@conclave/memory';
import type { FlagSubset, FlagsOf } from '../flags/flag-table.js';
import { cgroupLimits } from './cgroup-limit.js';

export interface HostMemory {
  /** 0 or a value above `machineBytes` if the process has no cgroup limit. */
  readonly cgroupBytes: number;
  readonly machineBytes: number;
  readonly fraction?: number;
}

export const MEMORY_LIMIT_FLAG = [
  'memory-limit',
  'string',
  '',
  'Memory from which the caches and queues are sized, such as 512MiB or 4GiB. It does not limit ' +
    "the stored data or the heap. Defaults to the container's memory limit, or else to a share " +
    "of the machine's memory.",
] as const;

const LIMIT_BYTES_MIN = 128 * 2 ** 20;

/** Node.js reports only the limits of the process's own group, and 0 or undefined if there is none. */
function hostMemory(): HostMemory {
  // The Compose files set this, because they cannot compute a size from the machine's memory.
  const fraction = Number(process.env['STACK_MEMORY_FRACTION']);
  return {
    cgroupBytes: Math.min(
      process.constrainedMemory() || Infinity,
      cgroupLimits()?.lowestBytes ?? Infinity,
    ),
    machineBytes: totalmem(),
    ...(fraction > 0 && fraction < 1 && { fraction }),
  };
}

/** The memory limit of a server: `--memory-limit`, the cgroup's limit or the machine's memory. */
export function readMemoryLimit(
  read: FlagSubset<FlagsOf<[typeof MEMORY_LIMIT_FLAG]>>,
  errors: string[],
  { cgroupBytes, machineBytes, ...shared }: HostMemory = hostMemory(),
): MemoryLimit {
  const text = read.text('memory-limit');
  if (text !== '') {
    const bytes = parseBytes(text);
    if (bytes === null) {
      errors.push(
        `--memory-limit must be a number of bytes or a size such as 512MiB or 4GiB, got "${text}"`,
      );
    } else if (bytes < LIMIT_BYTES_MIN) {
      errors.push(`--memory-limit must be at least 128MiB, got "${text}"`);
    } else return { bytes, source: 'flag' };
  }
  return cgroupBytes > 0 && cgroupBytes < machineBytes
    ? { bytes: cgroupBytes, source: 'cgroup' }
    : { bytes: machineBytes, source: 'machine', ...shared };
}
