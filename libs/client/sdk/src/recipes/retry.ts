/** Retries for recipes: after transient failures, and after conflicts with other writers. */
import { EtcdError } from '@conclave/wire';
import { backoffMs } from '../calls/backoff.js';
import { ClientError } from '../client-error.js';
import { LinkedAbortController, type WaitOptions, pause } from './pause.js';
import type { RecipeClient } from './recipe-client.js';
import { OUTAGE, isTransient, retry } from '../calls/transient.js';

/** Long enough for a leader election or a restart, even if the client's request timeout is shorter. */
const MIN_RETRY_MS = 5_000;
export const SERVER_FAILURES = [...OUTAGE, 'rate-limited', EtcdError.TOO_MANY_REQUESTS];
/** `not-found` means that a lease expired before the client noticed. */
export const RECIPE_FAILURES = [...SERVER_FAILURES, 'lost', 'not-found'];
const MAX_CONFLICTS = 32;
const CONFLICT_BASE_DELAY_MS = 4;
const CONFLICT_MAX_DELAY_MS = 250;

export interface Attempt {
  /** Aborts when the caller's signal does, or at the time limit. */
  readonly signal: AbortSignal;
  /**
   * Reports that the attempt has reached the cluster and is now waiting for other clients. This lifts the
   * default time limit, but not an explicit `timeoutMs`, whose error will include `reason`.
   */
  blocked(reason: string): void;
}

/**
 * Retries an idempotent operation while it fails with transient errors. One time limit covers all
 * attempts: `options.timeoutMs`, or by default the client's request timeout, but at least 5 s. `action`
 * describes the operation in the error, for example `acquire lock "a"`.
 */
export async function retryTransient<T>(
  client: RecipeClient,
  action: string,
  options: WaitOptions,
  run: (attempt: Attempt) => Promise<T>,
): Promise<T> {
  const { caller } = client;
  const isDefaultLimit = options.timeoutMs === undefined;
  const limitMs = options.timeoutMs ?? Math.max(MIN_RETRY_MS, caller.settings.timeoutMs);
  let blockedBy: string | null = null;
  let lastError: ClientError | null = null;

  const timeoutError = (): ClientError => {
    // Any other request of this client may have timed out, so that alone is no evidence of an outage.
    const outage = caller.lastFailure?.code === 'unavailable' ? caller.lastFailure : null;
    const cause = outage ?? (blockedBy === null ? lastError : null);
    const reason =
      outage === null
        ? (blockedBy ?? lastError?.message ?? 'no response from the cluster')
        : `the cluster is unavailable: ${outage.message}`;
    const code = isDefaultLimit && cause !== null ? cause.code : 'timeout';
    return new ClientError(code, `could not ${action} within ${limitMs} ms: ${reason}`, {
      cause: cause ?? undefined,
      status: cause?.status ?? null,
      endpoint: cause?.endpoint ?? null,
      origin: cause?.origin ?? 'handler',
    });
  };
  const limit = new LinkedAbortController(options.signal).abortAfter(limitMs, timeoutError);
  const { signal } = limit;
  const blocked = (reason: string): void => {
    blockedBy = reason;
    if (isDefaultLimit) limit.clearTimer();
  };

  const mayRetry = (error: unknown): boolean => {
    const isLate = isPasswordLate(client, error);
    if (signal.aborted || !(isLate || isTransient(error, RECIPE_FAILURES))) return false;
    if (isLate && lastError?.code !== 'unauthenticated')
      caller.state.log(
        'warn',
        `cannot ${action}: the password was rejected; waiting for a new one`,
      );
    // Without a time limit, nothing else would reveal a wrong endpoint or certificate.
    if (limitMs === Infinity && isTransient(error) && !isTransient(lastError)) {
      const { message } = error as ClientError;
      client.space.logger.warn(`@conclave/client: cannot ${action} yet; retrying: ${message}`);
    }
    blockedBy = null;
    lastError = error as ClientError;
    return true;
  };

  try {
    return await retry(() => run({ signal, blocked }), backoffMs, mayRetry, signal);
  } finally {
    limit.end();
  }
}

/** A password that has never been accepted is a mistake, and a fixed one cannot be corrected. */
function isPasswordLate({ caller }: RecipeClient, error: unknown): boolean {
  const canRecover = caller.settings.canPasswordChange === true && caller.credentials.wasAccepted;
  return canRecover && isTransient(error, ['unauthenticated']);
}

/**
 * Waits before a compare-and-swap is retried, for a random time so that the same writers do not collide
 * again. `conflicts` counts from 1. Rejects with code `conflict` at the limit.
 */
export function pauseAfterConflict(conflicts: number, signal?: AbortSignal): Promise<void> {
  if (conflicts === MAX_CONFLICTS) {
    const message = `gave up after ${conflicts} attempts: other clients kept modifying the same keys`;
    return Promise.reject(new ClientError('conflict', message));
  }
  const maxMs = Math.min(CONFLICT_MAX_DELAY_MS, CONFLICT_BASE_DELAY_MS * 2 ** conflicts);
  return pause(Math.random() * maxMs, signal);
}
