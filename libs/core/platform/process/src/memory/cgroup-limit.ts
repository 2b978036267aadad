/** Reads the memory limits of this process's control group and of its parents, in cgroup v1 or v2. */
import { readFileSync } from 'node:fs';

/** Returns an empty string if the file cannot be read. */
export type ReadFile = (path: string) => string;

/** Each is `Infinity` if it is not set. */
export interface CgroupLimits {
  /** `memory.high` of the process's own group, or its reservation in v1. */
  readonly ownSoftBytes: number;
  readonly ownHardBytes: number;
  /**
   * The lowest limit of the group and its parents. It includes `memory.high`, above which the kernel stalls
   * a process that has no swap. A reservation of v1 does not count, because a process may exceed it.
   */
  readonly lowestBytes: number;
}

/** Returns null if the process has no control groups, or cannot read them. */
export function cgroupLimits(read: ReadFile = readOrEmpty): CgroupLimits | null {
  const groups = read('/proc/self/cgroup');
  if (groups === '') return null;
  const v1 = /^\d+:[^:]*\bmemory\b[^:]*:(.*)$/m.exec(groups)?.[1];
  const [root, group, soft, hard] =
    v1 === undefined
      ? ['/sys/fs/cgroup', /^0::(.*)$/m.exec(groups)?.[1] ?? '', 'memory.high', 'memory.max']
      : ['/sys/fs/cgroup/memory', v1, 'memory.soft_limit_in_bytes', 'memory.limit_in_bytes'];
  const names = [root, ...group.split('/').filter(Boolean)];
  const directories = names.map((_, i) => names.slice(0, i + 1).join('/'));
  // A container's own group is mounted at the root.
  const own = (file: string): string =>
    read(`${names.join('/')}/${file}`) || read(`${root}/${file}`);
  const limits = directories.flatMap((directory) =>
    (v1 === undefined ? [soft, hard] : [hard]).map((file) => read(`${directory}/${file}`)),
  );
  // Only v1 reports the limit of the parents that a container cannot see.
  if (v1 !== undefined)
    limits.push(/^hierarchical_memory_limit (\d+)/m.exec(own('memory.stat'))?.[1] ?? '');
  return {
    ownSoftBytes: bytesOf(own(soft)),
    ownHardBytes: bytesOf(own(hard)),
    lowestBytes: Math.min(...limits.map(bytesOf)),
  };
}

/** The value `max` means no limit. */
function bytesOf(text: string): number {
  return Number(text) || Infinity;
}

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
