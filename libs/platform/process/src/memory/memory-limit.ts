/** The memory limit of a server: `--memory-limit`, the cgroup's limit or the machine's memory. */
import { totalmem } from 'node:os';
import type { FlagSubset } from '../flags/flag-reader.js';
import type { FlagsOf } from '../flags/flag-table.js';

export interface MemoryLimit {
  readonly bytes: number;
  readonly source: 'flag' | 'cgroup' | 'machine';
}

export interface HostMemory {
  /** 0 or a value above `machineBytes` if the process has no cgroup limit. */
  readonly cgroupBytes: number;
  readonly machineBytes: number;
}

export const MEMORY_LIMIT_FLAG = [
  'memory-limit',
  'string',
  '',
  'Memory from which the caches and the heap are sized, such as 512MiB or 4GiB. Defaults to ' +
    "the container's memory limit, or else to a share of the machine's memory.",
] as const;

const LIMIT_BYTES_MIN = 128 * 2 ** 20;

/** Node.js reads the limit from cgroup v1 or v2. Version 20 returns undefined if there is none. */
function hostMemory(): HostMemory {
  return { cgroupBytes: process.constrainedMemory() ?? 0, machineBytes: totalmem() };
}

export function readMemoryLimit(
  read: FlagSubset<FlagsOf<[typeof MEMORY_LIMIT_FLAG]>>,
  errors: string[],
  { cgroupBytes, machineBytes }: HostMemory = hostMemory(),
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
    : { bytes: machineBytes, source: 'machine' };
}

/** Accepts only binary units, because `M` is decimal in Kubernetes and binary in Docker. */
export function parseBytes(text: string): number | null {
  const [, amount, prefix] = /^(\d+(?:\.\d+)?)(?: ?([KMGT])iB?)?$/.exec(text) ?? [];
  const power = prefix === undefined ? 0 : 'KMGT'.indexOf(prefix) + 1;
  const bytes = Math.floor(Number(amount) * 1024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : null;
}
