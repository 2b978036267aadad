/** Retries above the level of one call, for the recipes and for Conclave's own tools. */
import { EtcdError } from '@conclave/wire';
import { ClientError } from '../client-error.js';
import { pause } from '../recipes/pause.js';

/** The request may succeed at another endpoint or at a later time. */
export const OUTAGE: readonly string[] = ['unavailable', 'timeout'];
/** A member has responded, but the leader is changing. */
export const ELECTION: readonly string[] = [
  EtcdError.LEADER_CHANGED,
  EtcdError.NO_LEADER,
  EtcdError.TIMEOUT,
];

/** Whether the error's code or message is among `causes`, which depend on the operation. */
export function isTransient(error: unknown, causes = OUTAGE): boolean {
  if (error instanceof ClientError && causes.includes(error.code)) return true;
  return error instanceof Error && causes.includes(error.message);
}

/** Repeats `send` after a pause while `mayRetry` accepts its error. `tries` counts from 1. */
export async function retry<T>(
  send: (tries: number) => Promise<T>,
  pauseMs: number | ((tries: number) => number),
  mayRetry: (error: unknown, tries: number) => boolean | Promise<boolean>,
  signal?: AbortSignal,
): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await send(tries);
    } catch (error) {
      if (!(await mayRetry(error, tries))) throw error;
    }
    await pause(typeof pauseMs === 'number' ? pauseMs : pauseMs(tries), signal);
  }
}
