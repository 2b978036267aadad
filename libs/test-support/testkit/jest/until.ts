/** Waits for a condition in a test that uses real time. */
import { setTimeout as pause } from 'node:timers/promises';

/** Only detects a hang, just before Jest's default timeout does. */
const TIMEOUT_MS = 50_000;
const POLL_MS = 20;
/** A check that opens a connection or starts a process would otherwise occupy most of a core. */
const PAUSE_PER_CHECK_TIME = 8;
const SLOW_POLL_MS = 500;

type Check = () => boolean | Promise<boolean>;

/** Polls until `check` returns true. `what` describes the condition in the timeout error. */
export async function until(
  ...args: [check: Check] | [what: string, check: Check, timeoutMs?: number]
): Promise<void> {
  const [what, check, timeoutMs = TIMEOUT_MS] = args.length === 1 ? [args[0], args[0]] : args;
  const startMs = performance.now();
  for (let checkedMs = startMs; !(await check()); checkedMs = performance.now()) {
    const nowMs = performance.now();
    const waitedMs = nowMs - startMs;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs} ms for: ${String(what)}`);
    const pollMs = Math.max(POLL_MS, PAUSE_PER_CHECK_TIME * (nowMs - checkedMs));
    await pause(Math.min(waitedMs / 4, pollMs, SLOW_POLL_MS));
  }
}
