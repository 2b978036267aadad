/**
 * Who looks at the cluster, and the client that asks for them: one WebSocket to whoever served the
 * page.
 *
 * Name and password are kept in memory alone: never in a cookie, a store of the browser or the address.
 * They go with the page.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import { Client, ClientError, type User } from '@conclave/sdk';
import { EtcdError, InsightService } from '@conclave/wire';

export type Session =
  | { readonly type: 'connecting' }
  /** The cluster wants to know who asks. `reason`: why the last try did not work. */
  | { readonly type: 'login'; readonly reason: string }
  /** It is tried again by itself. */
  | { readonly type: 'unreachable'; readonly reason: string }
  | OpenSession;

interface OpenSession extends Identity {
  readonly type: 'open';
  readonly client: Client;
  /** By a password, not by a certificate. */
  readonly hasLoggedIn: boolean;
}

interface Identity {
  /** Empty: the cluster asks nobody for a name. */
  readonly user: string;
  /** May do everything: has role root, or nobody is asked for a name. */
  readonly isAdmin: boolean;
  /** Whom the certificate in this browser names; empty: nobody, or members do not look at it. */
  readonly certificateUser: string;
}

const RECONNECT_MS = 2_000;
/** What the cluster says, as a person would. */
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

/** The cluster does not answer at the moment. */
export const isDisconnected = signal(false);

/** Below the path of the page, so that a proxy may serve both somewhere else. */
function socketUrl(): string {
  return new URL('../conclave/calls', document.baseURI).href.replace(/^http/, 'ws');
}

/** Grows when users or roles have changed: what was allowed may be refused now, and the other way round. */
export const permissionsVersion = signal(0);

/**
 * Without a user: as nobody, or as whom a certificate names. `meanwhile`: what is told until it is open.
 */
export async function openSession(
  user: User | null = null,
  pendingState: Session = { type: 'connecting' },
): Promise<void> {
  currentClient()?.close();
  state.value = pendingState;
  const client = new Client({ endpoints: [socketUrl()], user });
  try {
    const identity = await fetchIdentity(client);
    // Somebody else may have begun another one meanwhile.
    if (state.value !== pendingState) return client.close();
    state.value = {
      type: 'open',
      client,
      hasLoggedIn: user !== null && identity.user !== '',
      ...identity,
    };
    isDisconnected.value = false;
  } catch (error) {
    client.close();
    if (!(error instanceof ClientError)) throw error;
    if (state.value !== pendingState) return;
    if (isUnavailableError(error)) return scheduleReconnect(user, errorMessage(error));
    const isFirst = user === null && error.message === EtcdError.USER_EMPTY;
    state.value = { type: 'login', reason: isFirst ? '' : loginReason(error) };
  }
}

/** Who is logged in stays so for as long as the page is open. */
function scheduleReconnect(user: User | null, reason: string): void {
  const unreachable: Session = { type: 'unreachable', reason };
  state.value = unreachable;
  setTimeout(
    () => state.value === unreachable && void openSession(user, { ...unreachable }),
    RECONNECT_MS,
  );
}

/** Users or roles have changed: who asks may be another by now, or may do less. */
export async function refreshIdentity(): Promise<void> {
  const { value: before } = state;
  if (before.type !== 'open') return;
  permissionsVersion.value++;
  try {
    const identity = await fetchIdentity(before.client);
    if (state.value === before) state.value = { ...before, ...identity };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (state.value === before && !isUnavailableError(error)) requireNewLogin(error);
  }
}

/** For what is done on a click: whoever asks is logged in, or it is refused. */
export function requireClient(): Client {
  const { value } = state;
  if (value.type === 'open') return value.client;
  throw new ClientError('closed', 'Your session has ended. Log in again.');
}

/** Back to the login, with the address kept. */
export function endSession(reason = ''): void {
  currentClient()?.close();
  state.value = { type: 'login', reason };
}

/** Nobody answered: it may work again by itself. */
export function isUnavailableError({ code }: ClientError): boolean {
  return code === 'unavailable' || code === 'timeout';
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

/** The cluster no longer takes what it was shown: a password was changed, a user deleted. */
export function requireNewLogin(error: ClientError): void {
  const { value } = state;
  // Several requests may hear of it; the first one has said it.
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
  try {
    // All metrics are some 240 kB, and this answer comes before everything else.
    const request = { metrics: ['process_start_time_seconds'] };
    const report = await client.request(InsightService.report, request);
    const { caller, callerIsAdmin, certificateUser } = report;
    return { user: caller, isAdmin: callerIsAdmin, certificateUser };
  } catch (error) {
    // A member of an older release behind a newer gateway: the pages say what it cannot tell.
    if (error instanceof ClientError && error.code === 'unimplemented') {
      return { user: '', isAdmin: true, certificateUser: '' };
    }
    throw error;
  }
}

/** As etcd says it, without its prefix. */
export function errorMessage(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.replace(/^(etcdserver|conclave): /, '');
}
