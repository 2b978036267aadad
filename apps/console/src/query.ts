/**
 * What a page asks the cluster: now, again at intervals, when asked to, and when users or roles have
 * changed. Never two questions at a time, and none while nobody looks. What was answered last stays while
 * the next answer is awaited, and also when it fails, unless for want of a right. A question that is
 * asked once is asked again where nobody answered.
 */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type Client, ClientError } from '@conclave/sdk';
import {
  currentClient,
  isLoginRequired,
  isUnavailableError,
  requireNewLogin,
  permissionsVersion,
} from './session.js';

export interface QueryState<T> {
  readonly value: T | null;
  readonly failure: ClientError | null;
  readonly isLoading: boolean;
  /** Asks at once. */
  refresh(): void;
}

interface QueryResult<T> extends Omit<QueryState<T>, 'refresh'> {
  /** What it answers: an object of its own for each question. */
  readonly queryId: object;
}

const INITIAL_STATE = { value: null, failure: null, isLoading: true };
const RETRY_MS = 3_000;

/**
 * `about`: what the question depends on; if it changes, the old answer is dropped. `everyMs` 0: asked once.
 */
export function useQuery<T>(
  fetcher: (client: Client, signal: AbortSignal) => Promise<T>,
  dependencies: readonly (string | number | bigint | boolean)[],
  intervalMs = 0,
): QueryState<T> {
  const wake = useRef<() => void>(() => undefined);
  const latestFetcher = useRef(fetcher);
  latestFetcher.current = fetcher;
  const client = currentClient();
  const queryId = useMemo(() => ({}), [client, ...dependencies]);
  const [last, setResult] = useState<QueryResult<T>>({ ...INITIAL_STATE, queryId });
  // The page is drawn once before the effect below: not with the answer to another question.
  const { value, failure, isLoading } = last.queryId === queryId ? last : INITIAL_STATE;
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    setResult({ ...INITIAL_STATE, queryId });
    void pollLoop(end.signal, intervalMs, wake, async () => {
      setResult((before) => ({ ...before, isLoading: true }));
      const next = await settle(() => latestFetcher.current(client, end.signal));
      if (end.signal.aborted) return false;
      // What somebody may not see any more goes.
      const isDenied = next.failure?.code === 'permission-denied';
      const retained = (old: T | null): T | null => (isDenied ? null : old);
      setResult((before) => ({
        queryId,
        value: retained(before.value),
        ...next,
        isLoading: false,
      }));
      return next.failure !== null && isUnavailableError(next.failure);
    });
    return () => end.abort();
  }, [queryId, intervalMs]);
  const { value: permissions } = permissionsVersion;
  const seenPermissions = useRef(permissions);
  useEffect(() => {
    if (seenPermissions.current === permissions) return;
    seenPermissions.current = permissions;
    wake.current();
  }, [permissions]);
  return { value, failure, isLoading, refresh: () => wake.current() };
}

/** `round` answers whether nobody answered. */
async function pollLoop(
  signal: AbortSignal,
  intervalMs: number,
  wake: { current: () => void },
  fetchOnce: () => Promise<boolean>,
): Promise<void> {
  while (!signal.aborted) {
    // Who wants to know while a question is under way wants to know of what came after it.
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

/** Also for what a page does by itself, such as a put: a login that no longer holds ends the session. */
export function toClientError(error: unknown): ClientError {
  if (!(error instanceof ClientError)) {
    return new ClientError('internal', error instanceof Error ? error.message : String(error));
  }
  if (isLoginRequired(error)) requireNewLogin(error);
  return error;
}
