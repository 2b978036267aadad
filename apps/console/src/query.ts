/**
 * `useQuery` loads data from the cluster. It reloads at an interval, on demand, when users or
 * roles change, and when the leader is lost or returns.
 *
 * A query has at most one request in flight, and does not poll while the tab is hidden. The last
 * result stays visible during a reload and after a failure, unless permission was denied. A query
 * without an interval is retried if the cluster was unavailable.
 */
import { type Client, ClientError } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { lacksLeader, restartOnLeaderLoss } from './leader.js';
import {
  currentClient,
  isLoginRequired,
  permissionsVersion,
  requireNewLogin,
  useClientEffect,
} from './login-session.js';

export interface QueryState<T> {
  readonly value: T | null;
  readonly failure: ClientError | null;
  readonly isLoading: boolean;
  /** Reloads immediately. */
  refresh(): void;
}

interface QueryResult<T> extends Omit<QueryState<T>, 'refresh'> {
  /** Identifies the query that this result belongs to. */
  readonly queryId: object;
}

const INITIAL_STATE = { value: null, failure: null, isLoading: true };
const RETRY_MS = 3_000;

/**
 * The result is discarded when `dependencies` change. If `intervalMs` is 0, the query does not
 * poll.
 */
export function useQuery<T>(
  fetcher: (client: Client, signal: AbortSignal) => Promise<T>,
  dependencies: readonly (string | number | bigint | boolean)[],
  intervalMs = 0,
): QueryState<T> {
  const wake = useRef<() => void>(() => undefined);
  const latestFetcher = useRef(fetcher);
  latestFetcher.current = fetcher;
  const queryId = useMemo(() => ({}), [currentClient(), ...dependencies]);
  const [last, setResult] = useState<QueryResult<T>>({ ...INITIAL_STATE, queryId });
  // The component renders once before the effect runs, and must not show the previous query's
  // result.
  const { value, failure, isLoading } = last.queryId === queryId ? last : INITIAL_STATE;
  useClientEffect(
    (client, signal) => {
      setResult({ ...INITIAL_STATE, queryId });
      void pollLoop(signal, intervalMs, wake, async () => {
        setResult((before) => ({ ...before, isLoading: true }));
        const next = await settle(() =>
          restartOnLeaderLoss(signal, (attempt) => latestFetcher.current(client, attempt)),
        );
        if (signal.aborted) return false;
        // Hide data that the user may no longer read.
        const isDenied = next.failure?.code === 'permission-denied';
        const retained = (old: T | null): T | null => (isDenied ? null : old);
        setResult((before) => ({
          queryId,
          value: retained(before.value),
          ...next,
          isLoading: false,
        }));
        return isTransient(next.failure);
      });
    },
    [queryId, intervalMs],
  );
  const conditions = `${permissionsVersion.value} ${lacksLeader.value}`;
  const seenConditions = useRef(conditions);
  useEffect(() => {
    if (seenConditions.current === conditions) return;
    seenConditions.current = conditions;
    wake.current();
  }, [conditions]);
  return { value, failure, isLoading, refresh: () => wake.current() };
}

/** `fetchOnce` returns true if the cluster was unavailable. */
async function pollLoop(
  signal: AbortSignal,
  intervalMs: number,
  wake: { current: () => void },
  fetchOnce: () => Promise<boolean>,
): Promise<void> {
  while (!signal.aborted) {
    // A refresh during a request needs another request, because this one may predate the change.
    const pending = { refresh: false };
    wake.current = () => {
      pending.refresh = true;
    };
    const isUnavailable = await fetchOnce();
    if (signal.aborted) return;
    if (pending.refresh) continue;
    const pauseMs = intervalMs === 0 && isUnavailable ? RETRY_MS : intervalMs;
    await new Promise<void>((resolve) => {
      const timer =
        pauseMs === 0 ? undefined : setInterval(() => !document.hidden && resume(), pauseMs);
      const resume = (): void => {
        clearInterval(timer);
        signal.removeEventListener('abort', resume);
        resolve();
      };
      wake.current = resume;
      signal.addEventListener('abort', resume);
    });
  }
}

async function settle<T>(
  fetcher: () => Promise<T>,
): Promise<{ readonly value: T; readonly failure: null } | { readonly failure: ClientError }> {
  try {
    return { value: await fetcher(), failure: null };
  } catch (error) {
    return { failure: toClientError(error) };
  }
}

/**
 * Converts any error to a `ClientError`. If the credentials are no longer valid, also ends the
 * session.
 */
export function toClientError(error: unknown): ClientError {
  if (!(error instanceof ClientError)) {
    return new ClientError('internal', error instanceof Error ? error.message : String(error));
  }
  if (isLoginRequired(error)) requireNewLogin(error);
  return error;
}
