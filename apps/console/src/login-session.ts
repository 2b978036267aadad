/**
 * The user's identity and SDK client, which has one WebSocket to the member or gateway that served
 * the page.
 *
 * Credentials are held only in memory. They are never written to cookies, browser storage or the
 * URL.
 */
import { Client, ClientError, type User } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { EtcdError } from '@conclave/wire';
import { type ReadonlySignal, type Signal, computed, signal } from '@preact/signals';
import { Action } from './actions/action.js';
import { useAbortableEffect } from './components/hooks.js';
import { fetchOwnReport, readMetadata } from './leader.js';

export type Session =
  | { readonly type: 'connecting' }
  /** The cluster requires authentication. `reason` and `name` are from the last attempt. */
  | { readonly type: 'login'; readonly reason: string; readonly name?: string }
  /** The connection is retried automatically. */
  | { readonly type: 'unreachable'; readonly reason: string }
  | OpenSession;

interface OpenSession extends Identity {
  readonly type: 'open';
  readonly client: Client;
  /** The user logged in with a password instead of a certificate. */
  readonly hasLoggedIn: boolean;
  createAction(): Action;
}

interface Identity {
  /** Empty if authentication is disabled. */
  readonly user: string;
  /** The user has the root role, or authentication is disabled. */
  readonly isAdmin: boolean;
  /**
   * The user named by the browser's client certificate. Empty if there is none or members ignore
   * it.
   */
  readonly certificateUser: string;
}

const RECONNECT_MS = 2_000;
/** Maps etcd's error texts to messages for the login form. */
const LOGIN_ERRORS: Readonly<Record<string, string>> = {
  'authentication failed, invalid user ID or password': 'Invalid username or password.',
  'auth: authentication failed, password was given for no password user':
    'This user has no password and must authenticate with a client certificate.',
  'user name not found':
    'The common name (CN) of this browser’s client certificate does not match any user.',
  'permission denied': 'This browser’s client certificate does not identify a user.',
};

const state = signal<Session>({ type: 'connecting' });
export const session: ReadonlySignal<Session> = state;

/** The last heartbeat got no response. */
export const isDisconnected = signal(false);

/** Relative to the page, so that a proxy can serve both under another path. */
function socketUrl(): string {
  return new URL('../conclave/calls', document.baseURI).href.replace(/^http/, 'ws');
}

/** Incremented when users or roles change, which makes all queries reload. */
export const permissionsVersion = signal(0);

/**
 * If `user` is null, connects anonymously or with the browser's certificate. `pendingState` is the
 * session state while connecting.
 */
export async function openSession(
  user: User | null = null,
  pendingState: Session = { type: 'connecting' },
): Promise<void> {
  currentClient()?.close();
  state.value = pendingState;
  const client = new Client({ endpoints: [socketUrl()], user, metadata: readMetadata });
  try {
    const identity = await fetchIdentity(client);
    // Another session may have been started in the meantime.
    if (state.value !== pendingState) return client.close();
    state.value = {
      type: 'open',
      client,
      hasLoggedIn: user !== null && identity.user !== '',
      createAction: () => new Action(client.caller.channels.get(client.endpoint), user),
      ...identity,
    };
    isDisconnected.value = false;
  } catch (error) {
    client.close();
    if (!(error instanceof ClientError)) throw error;
    if (state.value !== pendingState) return;
    if (isTransient(error)) return scheduleReconnect(user, errorMessage(error));
    const isFirst = user === null && error.message === EtcdError.USER_EMPTY;
    state.value = {
      type: 'login',
      reason: isFirst ? '' : loginReason(error),
      name: user?.name ?? '',
    };
  }
}

/** Retries with the same credentials, so that the user stays logged in. */
function scheduleReconnect(user: User | null, reason: string): void {
  const unreachable: Session = { type: 'unreachable', reason };
  state.value = unreachable;
  setTimeout(
    () => state.value === unreachable && void openSession(user, { ...unreachable }),
    RECONNECT_MS,
  );
}

/** Reloads the user's identity after users or roles have changed. */
export async function refreshIdentity(): Promise<void> {
  const { value: before } = state;
  if (before.type !== 'open') return;
  permissionsVersion.value++;
  try {
    const identity = await fetchIdentity(before.client);
    if (state.value === before) state.value = { ...before, ...identity };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (state.value === before && !isTransient(error)) requireNewLogin(error);
  }
}

/** Throws if the session has ended. */
function requireSession(): OpenSession {
  const { value } = state;
  if (value.type === 'open') return value;
  throw new ClientError('closed', 'Your session has ended. Log in again.');
}

/** Returns the client for a request that the user cannot cancel. */
export function requireClient(): Client {
  return requireSession().client;
}

export function createAction(): Action {
  return requireSession().createAction();
}

/** Calls `listener` whenever a session begins or ends. */
export function onSessionChange(listener: () => void): void {
  computed(currentClient).subscribe(listener);
}

/** A signal for state that outlives a page, and that the next user must not see. */
export function sessionSignal<T>(initial: T): Signal<T> {
  const created = signal(initial);
  onSessionChange(() => (created.value = initial));
  return created;
}

/** Returns to the login form without changing the URL. */
export function endSession(reason = ''): void {
  currentClient()?.close();
  state.value = { type: 'login', reason };
}

/** The client of the open session, or null. A component that calls this renders when it changes. */
export function currentClient(): Client | null {
  return state.value.type === 'open' ? state.value.client : null;
}

/** The authenticated user, or '' if there is none. */
export function currentUser(): string {
  return state.value.type === 'open' ? state.value.user : '';
}

export function isLoginRequired({ code, message }: ClientError): boolean {
  return code === 'unauthenticated' || message === EtcdError.USER_EMPTY;
}

/** Ends the session after the cluster has rejected its credentials. */
export function requireNewLogin(error: ClientError): void {
  const { value } = state;
  // Several requests may fail at once. Only the first one ends the session.
  if (value.type !== 'open') return;
  const reason = `Your session has ended because user ${value.user} was deleted or its password was changed. Log in again.`;
  endSession(value.user === '' ? loginReason(error) : reason);
}

function loginReason(error: ClientError): string {
  const reason = errorMessage(error);
  return reason === 'user name is empty'
    ? 'Authentication was enabled. Log in to continue.'
    : (LOGIN_ERRORS[reason] ?? reason);
}

async function fetchIdentity(client: Client): Promise<Identity> {
  const { caller, callerIsAdmin, certificateUser } = await fetchOwnReport(client);
  return { user: caller, isAdmin: callerIsAdmin, certificateUser };
}

/** Returns the error's message without the `etcdserver:` or `conclave:` prefix. */
export function errorMessage(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.replace(/^(etcdserver|conclave): /, '');
}

/** Like `useAbortableEffect`, with the client of the open session. It runs again if that changes. */
export function useClientEffect(
  effect: (client: Client, signal: AbortSignal) => void,
  dependencies: readonly unknown[],
): void {
  const client = currentClient();
  useAbortableEffect(
    (ended) => client !== null && effect(client, ended),
    [client, ...dependencies],
  );
}
