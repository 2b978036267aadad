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
  isLoginWanted,
  isUnanswered,
  loginAgain,
  rightsVersion,
} from './session.js';

export interface Asked<T> {
  readonly value: T | null;
  readonly failure: ClientError | null;
  readonly isAsking: boolean;
  /** Asks at once. */
  again(): void;
}

interface Answer<T> extends Omit<Asked<T>, 'again'> {
  /** What it answers: an object of its own for each question. */
  readonly topic: object;
}

const NOTHING = { value: null, failure: null, isAsking: true };
const RETRY_MS = 3_000;

/**
 * `about`: what the question depends on; if it changes, the old answer is dropped. `everyMs` 0: asked once.
 */
export function useAsked<T>(
  ask: (client: Client, signal: AbortSignal) => Promise<T>,
  about: readonly (string | number | bigint | boolean)[],
  everyMs = 0,
): Asked<T> {
  const wake = useRef<() => void>(() => undefined);
  const question = useRef(ask);
  question.current = ask;
  const client = currentClient();
  const topic = useMemo(() => ({}), [client, ...about]);
  const [last, setAnswer] = useState<Answer<T>>({ ...NOTHING, topic });
  // The page is drawn once before the effect below: not with the answer to another question.
  const { value, failure, isAsking } = last.topic === topic ? last : NOTHING;
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    setAnswer({ ...NOTHING, topic });
    void repeat(end.signal, everyMs, wake, async () => {
      setAnswer((before) => ({ ...before, isAsking: true }));
      const next = await answered(() => question.current(client, end.signal));
      if (end.signal.aborted) return false;
      // What somebody may not see any more goes.
      const isDenied = next.failure?.code === 'permission-denied';
      const kept = (old: T | null): T | null => (isDenied ? null : old);
      setAnswer((before) => ({ topic, value: kept(before.value), ...next, isAsking: false }));
      return next.failure !== null && isUnanswered(next.failure);
    });
    return () => end.abort();
  }, [topic, everyMs]);
  const { value: rights } = rightsVersion;
  const seenRights = useRef(rights);
  useEffect(() => {
    if (seenRights.current === rights) return;
    seenRights.current = rights;
    wake.current();
  }, [rights]);
  return { value, failure, isAsking, again: () => wake.current() };
}

/** `round` answers whether nobody answered. */
async function repeat(
  signal: AbortSignal,
  everyMs: number,
  wake: { current: () => void },
  round: () => Promise<boolean>,
): Promise<void> {
  while (!signal.aborted) {
    // Who wants to know while a question is under way wants to know of what came after it.
    const wanted = { again: false };
    wake.current = () => {
      wanted.again = true;
    };
    const isSilent = await round();
    if (signal.aborted) return;
    if (wanted.again) continue;
    const pauseMs = everyMs === 0 && isSilent ? RETRY_MS : everyMs;
    await new Promise<void>((resolve) => {
      const timer =
        pauseMs === 0 ? undefined : setInterval(() => !document.hidden && go(), pauseMs);
      const go = (): void => {
        clearInterval(timer);
        signal.removeEventListener('abort', go);
        resolve();
      };
      wake.current = go;
      signal.addEventListener('abort', go);
    });
  }
}

async function answered<T>(
  ask: () => Promise<T>,
): Promise<{ readonly value: T; readonly failure: null } | { readonly failure: ClientError }> {
  try {
    return { value: await ask(), failure: null };
  } catch (error) {
    return { failure: failureOf(error) };
  }
}

/** Also for what a page does by itself, such as a put: a login that no longer holds ends the session. */
export function failureOf(error: unknown): ClientError {
  if (!(error instanceof ClientError)) {
    return new ClientError('internal', error instanceof Error ? error.message : String(error));
  }
  if (isLoginWanted(error)) loginAgain(error);
  return error;
}
