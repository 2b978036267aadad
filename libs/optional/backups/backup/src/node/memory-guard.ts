/**
 * Kills the member's child processes before they and the member together reach the memory limit.
 *
 * The kernel cannot be left to do that, because Kubernetes has it kill all processes of a container at once.
 * The guard needs /proc, so it does nothing on other systems than Linux.
 */
import type { ChildProcess } from 'node:child_process';
import { freemem } from 'node:os';
import { anonymousBytes } from '@conclave/process';

const POLL_MS = 20;
/** This much of the limit stays free, for the growth between two polls and for the kernel. */
const RESERVE_SHARE = 0.1;
const RESERVE_BYTES_MAX = 256 * 1024 * 1024;

type Child = Pick<ChildProcess, 'pid' | 'kill'>;

export interface MemoryUse {
  /** The most that the member and its children used together while the child ran. */
  peakBytes: number;
  isExceeded: boolean;
}

export class MemoryGuard {
  readonly #limitBytes: number;
  readonly #children = new Map<Child, MemoryUse>();
  #timer: NodeJS.Timeout | undefined;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  watch(child: Child): MemoryUse {
    const use = { peakBytes: 0, isExceeded: false };
    this.#children.set(child, use);
    this.#timer ??= setInterval(() => this.#poll(), POLL_MS).unref();
    return use;
  }

  unwatch(child: Child): void {
    this.#children.delete(child);
    if (this.#children.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #poll(): void {
    let childBytes = 0;
    for (const { pid } of this.#children.keys()) childBytes += anonymousBytes(pid);
    if (childBytes === 0) return;
    const usedBytes = childBytes + process.memoryUsage.rss();
    const reserveBytes = Math.min(RESERVE_SHARE * this.#limitBytes, RESERVE_BYTES_MAX);
    const isExceeded = Math.min(this.#limitBytes - usedBytes, freemem()) < reserveBytes;
    for (const [child, use] of this.#children) {
      use.peakBytes = Math.max(use.peakBytes, usedBytes);
      use.isExceeded ||= isExceeded;
      if (isExceeded) child.kill('SIGKILL');
    }
  }
}
