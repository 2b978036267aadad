/**
 * Asks the cluster at short intervals whether it answers, and whether users or roles have changed: so
 * that each page, also one that asks for nothing at the moment, says when the cluster is gone or a right
 * was taken.
 */
import { useEffect } from 'preact/hooks';
import { AuthService, type Client, ClientError } from '@conclave/sdk';
import { currentClient, isDisconnected, refreshIdentity } from './session.js';

const POLL_INTERVAL_MS = 2_000;
/** Longer than an election. */
const REQUEST_TIMEOUT_MS = 3_000;

export function useHeartbeat(): void {
  const client = currentClient();
  useEffect(() => {
    if (client === null) return undefined;
    const end = new AbortController();
    void runHeartbeat(client, end.signal);
    return () => end.abort();
  }, [client]);
}

async function runHeartbeat(client: Client, signal: AbortSignal): Promise<void> {
  let known = '';
  while (!signal.aborted) {
    const authState = document.hidden ? known : await fetchAuthState(client, signal);
    if (signal.aborted) return;
    isDisconnected.value = authState === null;
    if (authState !== null && known !== '' && authState !== known) await refreshIdentity();
    known = authState ?? known;
    await pause(signal);
  }
}

/** Another text after each change of users and roles; null: no answer. */
async function fetchAuthState(client: Client, signal: AbortSignal): Promise<string | null> {
  try {
    const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
    const { enabled, authRevision } = await client.request(AuthService.authStatus, {}, options);
    return `${enabled} ${authRevision}`;
  } catch (error) {
    // Whatever else it says: it answers.
    const isUnavailable = error instanceof ClientError && /unavailable|timeout/.test(error.code);
    return isUnavailable ? null : '';
  }
}

function pause(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const resume = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', resume);
      resolve();
    };
    const timer = setTimeout(resume, POLL_INTERVAL_MS);
    signal.addEventListener('abort', resume);
  });
}
