/**
 * Polls the cluster's authentication status, so that even a page without queries detects a lost
 * connection or a change of permissions.
 */
import { useEffect } from 'preact/hooks';
import { AuthService, type Client, ClientError } from '@conclave/sdk';
import { currentClient, isDisconnected, refreshIdentity } from './session.js';

const POLL_INTERVAL_MS = 2_000;
/** Longer than a leader election. */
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

/** Returns a string that changes with users and roles, or null if the cluster did not respond. */
async function fetchAuthState(client: Client, signal: AbortSignal): Promise<string | null> {
  try {
    const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
    const { enabled, authRevision } = await client.request(AuthService.authStatus, {}, options);
    return `${enabled} ${authRevision}`;
  } catch (error) {
    // Any other error shows that the cluster is reachable.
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
