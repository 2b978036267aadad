/** Stops a command before its container runs out of memory, which could get the member killed. */
import { readFileSync } from 'node:fs';
import { formatBytes } from '@conclave/base';
import { exitImmediately } from '@conclave/process';
import type { Output } from './terminal/output.js';

const POLL_MS = 5;
/** For the growth between two polls, and for the kernel. */
const RESERVE_BYTES = 24 * 2 ** 20;
/** cgroup v2 and v1. The page cache does not count, because the kernel can reclaim it. */
const CGROUP_FILES = [
  { limit: 'memory.max', stat: 'memory.stat', used: /^anon (\d+)/m },
  { limit: 'memory/memory.limit_in_bytes', stat: 'memory/memory.stat', used: /^total_rss (\d+)/m },
];

/**
 * Exits with `exitCode` if the container fills up during `work`, which must change nothing. A rejection
 * would not suffice, because the work would keep allocating.
 */
export function withinContainerMemory<T>(
  { err }: { readonly err: Output },
  exitCode: number,
  work: () => Promise<T>,
): Promise<T> {
  return watchContainerMemory('/sys/fs/cgroup', work, (limitBytes) => {
    err.print(
      `conclavectl: stopped reading the data, because this container has almost reached its memory limit of ${formatBytes(limitBytes)}. ` +
        'Nothing was changed. Raise the limit, or run the command in a container without a running member, such as a copy of the pod',
    );
    err.flush();
    exitImmediately(exitCode);
  });
}

/** A host's root cgroup has no limit. */
export async function watchContainerMemory<T>(
  root: string,
  work: () => Promise<T>,
  onFull: (limitBytes: number) => void,
): Promise<T> {
  const read = (name: string): string => {
    try {
      return readFileSync(`${root}/${name}`, 'latin1');
    } catch {
      return '';
    }
  };
  const files = CGROUP_FILES.find(({ limit }) => Number(read(limit)) > 0);
  if (files === undefined) return work();
  const limitBytes = Number(read(files.limit));
  const check = (): void => {
    const usedBytes = Number(files.used.exec(read(files.stat))?.[1] ?? 0);
    if (usedBytes >= limitBytes - RESERVE_BYTES) onFull(limitBytes);
  };
  check();
  const timer = setInterval(check, POLL_MS);
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}
