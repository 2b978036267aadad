/** Waits for a condition in a test that uses real time. */
import { setTimeout as pause } from 'node:timers/promises';

/** Only detects a hang, just before Jest's default timeout does. */
const TIMEOUT_MS = 50_000;
const POLL_MS_MAX = 20;

type Check = () => boolean | Promise<boolean>;

/** Polls until `check` returns true. `what` describes the condition in the timeout error. */
export async function until(
  ...args: [check: Check] | [what: string, check: Check, timeoutMs?: number]
): Promise<void> {
  const [what, check, timeoutMs = TIMEOUT_MS] = args.length === 1 ? [args[0], args[0]] : args;
  const startMs = performance.now();
  while (!(await check())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs} ms for: ${String(what)}`);
    await pause(Math.min(waitedMs / 4, POLL_MS_MAX));
  }
}
