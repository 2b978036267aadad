/** Bounded waiting and timing. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 20;

/** Returns true when `condition` holds, or false after `timeoutMs`. */
export async function waitUntil(
  condition: () => boolean | Promise<boolean>,
  timeoutMs: number,
  pollMs = POLL_MS,
): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) return false;
    await sleep(pollMs);
  }
  return true;
}

export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
