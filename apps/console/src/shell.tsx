/** The frame around the pages: navigation, the user menu and the connection status. */
import { AuthService, type Client } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import type { ComponentType, VNode } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { CanceledNotices } from './actions/canceled-notice.js';
import { isTyping } from './components/controls.js';
import { Dialog } from './components/dialog.js';
import { Fact, Icon, Notice } from './components/layout.js';
import { followLeader, lacksLeader, restartOnLeaderLoss } from './leader.js';
import { PAGES, type PageEntry, findPage } from './pages.js';
import { type Params, navigate, route, routeHref } from './route.js';
import {
  endSession,
  isDisconnected,
  refreshIdentity,
  session,
  useClientEffect,
} from './login-session.js';
import { nextTheme, theme } from './theme.js';

const THEME_NAMES = { auto: 'system', light: 'light', dark: 'dark' } as const;

export function Shell(): VNode {
  const [showsHelp, setShowHelp] = useState(false);
  useShortcuts(() => setShowHelp(true));
  const { params } = route.value;
  const entry = findPage(route.value);
  useEffect(() => {
    document.title = entry === undefined ? 'Conclave' : `${entry.title} – Conclave`;
  }, [entry]);
  useHeartbeat();
  useClientEffect((client, signal) => void followLeader(client, signal), []);
  return (
    <div class="shell">
      <a class="skip" href="#content" onClick={focusContent}>
        Skip to content
      </a>
      <nav aria-label="Main navigation">
        <a class="brand" href={routeHref('overview')}>
          <img src="./icon.svg" alt="" width="22" height="22" />
          Conclave
        </a>
        <ul>
          {PAGES.map((page) => (
            <li key={page.title}>
              <a
                href={routeHref(page.name, linkParams(page, params))}
                aria-current={page === entry ? 'page' : undefined}
              >
                <Icon name={page.icon} />
                {page.title}
              </a>
            </li>
          ))}
        </ul>
        <UserMenu onHelp={() => setShowHelp(true)} />
      </nav>
      <main id="content" tabIndex={-1}>
        <ConnectionNotice />
        <CanceledNotices />
        {entry === undefined ? <NotFound /> : <LazyPage key={entry.name} entry={entry} />}
      </main>
      {showsHelp && <ShortcutList onClose={() => setShowHelp(false)} />}
    </div>
  );
}

function ConnectionNotice(): VNode | null {
  if (isDisconnected.value) {
    return (
      <Notice tone="warn" title="The cluster is not responding">
        The data shown may be out of date. Retrying automatically.
      </Notice>
    );
  }
  return lacksLeader.value ? (
    <Notice tone="warn" title="No leader: showing the last known state">
      The data may be out of date, and changes fail until a quorum of members is reachable.
    </Notice>
  ) : null;
}

/** Carries the selected revision over to the pages that show keys. */
function linkParams({ name, view = '' }: PageEntry, { rev = '' }: Params): Params {
  return { view, rev: name === 'keys' || name === 'history' ? rev : '' };
}

/** An anchor link would overwrite the route in the URL fragment. */
function focusContent(event: MouseEvent): void {
  event.preventDefault();
  document.getElementById('content')?.focus();
}

function UserMenu({ onHelp }: { readonly onHelp: () => void }): VNode {
  const { value: now } = session;
  const user = now.type === 'open' ? now.user : '';
  const themeName = `Theme: ${THEME_NAMES[theme.value]}`;
  return (
    <div class="who">
      {user !== '' && <span class="user">{user}</span>}
      <button
        class="icon-only help"
        title="Keyboard shortcuts"
        aria-label="Keyboard shortcuts"
        onClick={onHelp}
      >
        ?
      </button>
      <button class="icon-only" title={themeName} aria-label={themeName} onClick={nextTheme}>
        <Icon name="theme" />
      </button>
      {now.type === 'open' && now.hasLoggedIn && (
        <button class="icon-only" title="Log out" aria-label="Log out" onClick={() => endSession()}>
          <Icon name="leave" />
        </button>
      )}
    </div>
  );
}

function LazyPage({ entry }: { readonly entry: PageEntry }): VNode {
  const [page, setPage] = useState<{ readonly Component: ComponentType } | null>(null);
  const [isMissing, setMissing] = useState(false);
  useEffect(() => {
    entry.load().then(
      (Component) => setPage({ Component }),
      () => setMissing(true),
    );
  }, [entry]);
  if (isMissing) {
    return (
      <Notice
        tone="warn"
        title="Failed to load this page"
        action={<button onClick={() => location.reload()}>Reload</button>}
      >
        The server may be unreachable, or may have been upgraded since you opened the console.
      </Notice>
    );
  }
  return page === null ? <p class="loading">Loading…</p> : <page.Component />;
}

function NotFound(): VNode {
  return (
    <Notice tone="quiet" title="Page not found">
      <a href={routeHref('overview')}>Go to Overview</a>
    </Notice>
  );
}

// Polls the cluster's authentication status, so that even a page without queries detects a lost
// connection or a change of permissions.

const POLL_INTERVAL_MS = 2_000;
/** Longer than a leader election. */
const REQUEST_TIMEOUT_MS = 3_000;

export function useHeartbeat(): void {
  useClientEffect((client, signal) => void runHeartbeat(client, signal), []);
}

async function runHeartbeat(client: Client, signal: AbortSignal): Promise<void> {
  let known = '';
  while (!signal.aborted) {
    const authState = document.hidden
      ? known
      : await restartOnLeaderLoss(signal, (attempt) => fetchAuthState(client, attempt));
    if (signal.aborted) return;
    isDisconnected.value = authState === null;
    if (authState !== null && known !== '' && authState !== known) await refreshIdentity();
    known = authState ?? known;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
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
    return isTransient(error) ? null : '';
  }
}

// Global keyboard shortcuts: `g` and a letter opens a page, and `?` lists the shortcuts.

/** The time allowed between `g` and the second key. */
const SEQUENCE_TIMEOUT_MS = 1_500;
const OTHER_SHORTCUTS: readonly (readonly [keys: string, what: string])[] = [
  ['/', 'Search keys'],
  ['?', 'Show keyboard shortcuts'],
  ['Esc', 'Close the dialog, unless you have entered text'],
  ['Esc Tab', 'Move focus out of the editor'],
];

function useShortcuts(onHelp: () => void): void {
  // Register before the first paint, so that no early keystroke is missed.
  useLayoutEffect(() => {
    let prefixPressedMs = Number.NEGATIVE_INFINITY;
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return;
      if (document.querySelector('dialog[open]') !== null) return;
      const page = PAGES.find(({ key }) => key === event.key);
      if (event.key === 'g') prefixPressedMs = event.timeStamp;
      else if (event.key === '?') onHelp();
      else if (page !== undefined && event.timeStamp - prefixPressedMs < SEQUENCE_TIMEOUT_MS)
        navigate(page.name, { view: page.view ?? '' });
      if (event.key !== 'g') prefixPressedMs = Number.NEGATIVE_INFINITY;
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
}

export function ShortcutList({ onClose }: { readonly onClose: () => void }): VNode {
  const rows = [
    ...PAGES.map(({ key, title }) => [`g ${key}`, `Go to ${title}`] as const),
    ...OTHER_SHORTCUTS,
  ];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl class="facts">
        {rows.map(([keys, what]) => (
          <Fact key={keys} name={<kbd>{keys}</kbd>}>
            {what}
          </Fact>
        ))}
      </dl>
    </Dialog>
  );
}
