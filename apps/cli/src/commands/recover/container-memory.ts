/** Stops a restore before its container runs out of memory, which could also kill the member. */
import { readFileSync } from 'node:fs';
import { formatBytes } from '@conclave/base';

const POLL_MS = 20;
/** For the growth between two polls, and for the kernel. */
const RESERVE_BYTES = 24 * 2 ** 20;
/** cgroup v2 and v1. The page cache does not count, because the kernel can reclaim it. */
const CGROUP_FILES = [
  { limit: 'memory.max', stat: 'memory.stat', used: /^anon (\d+)/m },
  { limit: 'memory/memory.limit_in_bytes', stat: 'memory/memory.stat', used: /^total_rss (\d+)/m },
];

/** Rejects without waiting for `work`, so the caller must exit. A host's root cgroup has no limit. */
export function withinContainerMemory<T>(work: Promise<T>, root = '/sys/fs/cgroup'): Promise<T> {
  const read = (name: string): string => {
    try {
      return readFileSync(`${root}/${name}`, 'latin1');
    } catch {
      return '';
    }
  };
  const files = CGROUP_FILES.find(({ limit }) => Number(read(limit)) > 0);
  if (files === undefined) return work;
  const limitBytes = Number(read(files.limit));
  let timer: NodeJS.Timeout;
  const full = new Promise<never>((_resolve, reject) => {
    timer = setInterval(() => {
      const usedBytes = Number(files.used.exec(read(files.stat))?.[1] ?? 0);
      if (usedBytes < limitBytes - RESERVE_BYTES) return;
      const text =
        `stopped reading the backup, because this container has almost reached its memory limit of ${formatBytes(limitBytes)}. ` +
        'Nothing was changed. Raise the limit, or run the command in a container without a running member, such as a copy of the pod';
      reject(new Error(text));
    }, POLL_MS);
  });
  return Promise.race([work, full]).finally(() => clearInterval(timer));
}
