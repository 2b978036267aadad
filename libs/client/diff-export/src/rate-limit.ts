/** Lets an import or a rollback wait for the write rate limit of a quota. */
import { QuotaError, type TxnResponse } from '@conclave/wire';

const PAUSE_MS = 200;
/** Ten minutes. At one write per second, the previous transaction uses up two. */
const TRIES = 3_000;

export interface Pauser {
  /** Waits before a retry. A rejection stops the work. */
  pause(ms: number): Promise<void>;
}

/**
 * Repeats a transaction while the limit rejects it, but only after the `previous` one has finished, so
 * that they do not compete for the rate.
 */
export async function commitWithinRate(
  pauser: Pauser,
  commit: () => Promise<TxnResponse>,
  previous?: Promise<unknown>,
): Promise<TxnResponse> {
  for (let tries = 1; ; tries++) {
    try {
      return await commit();
    } catch (error) {
      if (!isError(error, QuotaError.RATE_LIMITED) || tries === TRIES) throw error;
      await previous;
      await pauser.pause(PAUSE_MS);
    }
  }
}

export function isError(error: unknown, message: string): error is Error {
  return error instanceof Error && error.message.startsWith(message);
}
