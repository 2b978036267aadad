/**
 * Asks the cluster at short intervals whether it answers, and whether users or roles have changed: so
 * that each page, also one that asks for nothing at the moment, says when the cluster is gone or a right
 * was taken.
 */
import { useEffect } from 'preact/hooks';
import { AuthService, type Client, ClientError } from '@conclave/sdk';
import { currentClient, isCutOff, lookWhoAsks } from './session.js';

const EVERY_MS = 2_000;
/** Longer than an election. */
const ANSWER_MS = 3_000;

export function useHeartbeat(): void {
  const client = currentClient();
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    void beat(client, end.signal);
    return () => end.abort();
  }, [client]);
}

async function beat(client: Client, signal: AbortSignal): Promise<void> {
  let known = '';
  while (!signal.aborted) {
    const users = document.hidden ? known : await usersNow(client, signal);
    if (signal.aborted) return;
    isCutOff.value = users === null;
    if (users !== null && known !== '' && users !== known) await lookWhoAsks();
    known = users ?? known;
    await pause(signal);
  }
}

/** Another text after each change of users and roles; null: no answer. */
async function usersNow(client: Client, signal: AbortSignal): Promise<string | null> {
  try {
    const options = { signal, timeoutMs: ANSWER_MS };
    const { enabled, authRevision } = await client.request(AuthService.authStatus, {}, options);
    return `${enabled} ${authRevision}`;
  } catch (error) {
    // Whatever else it says: it answers.
    const isSilent = error instanceof ClientError && /unavailable|timeout/.test(error.code);
    return isSilent ? null : '';
  }
}

function pause(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const go = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', go);
      resolve();
    };
    const timer = setTimeout(go, EVERY_MS);
    signal.addEventListener('abort', go);
  });
}
