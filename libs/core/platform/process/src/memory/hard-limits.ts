/** The limits that really end this process. `--memory-limit` and a cgroup's soft limit do not. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
/** The range of V8's default sizes for the young generation, which its heap limit includes. */
const YOUNG_BYTES = { min: 3 * MIB, max: 192 * MIB };
const OLD_BYTES_MIN = 256 * MIB;

export interface HardLimits {
  /** The limit of the container, or else the machine's memory. */
  readonly totalBytes: number;
  /** The limit of V8's old generation. */
  readonly heapBytes: number;
}

export interface LimitSources {
  /** The lower of the cgroup's soft and hard limits, or else the machine's memory. */
  readonly constrainedBytes: number;
  readonly machineBytes: number;
  readonly heapSizeLimit: number;
  readonly nodeOptions: string;
  /** Returns an empty string if the file cannot be read. */
  read(path: string): string;
}

export function hardLimits(sources: LimitSources = processSources()): HardLimits {
  return {
    totalBytes: Math.min(cgroupBytes(sources), sources.machineBytes),
    heapBytes: oldGenerationBytes(sources),
  };
}

/** If the limit that Node.js reports is the soft one, returns the hard one. */
function cgroupBytes({ constrainedBytes, read }: LimitSources): number {
  const groups = read('/proc/self/cgroup');
  const v1 = /^\d+:[^:]*\bmemory\b[^:]*:(.*)$/m.exec(groups)?.[1];
  const [root, group, soft, hard] =
    v1 === undefined
      ? ['/sys/fs/cgroup', /^0::(.*)$/m.exec(groups)?.[1] ?? '', 'memory.high', 'memory.max']
      : ['/sys/fs/cgroup/memory', v1, 'memory.soft_limit_in_bytes', 'memory.limit_in_bytes'];
  // A container's own group is mounted at the root. The value `max` means no limit.
  const bytesOf = (file: string): number =>
    Number(read(`${root}${group}/${file}`) || read(`${root}/${file}`)) || Infinity;
  return bytesOf(soft) === constrainedBytes ? bytesOf(hard) : constrainedBytes;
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

function processSources(): LimitSources {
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

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
