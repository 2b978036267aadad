/** The frame around the pages: navigation, the user menu and the connection status. */
import type { ComponentType, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useHeartbeat } from './heartbeat.js';
import { PAGES, type PageEntry, findPage } from './pages.js';
import { Icon } from './components/icons.js';
import { Notice } from './components/layout.js';
import { type Params, route, routeHref } from './route.js';
import { endSession, isDisconnected, session } from './session.js';
import { ShortcutList, useShortcuts } from './shortcuts.js';
import { nextTheme, theme } from './theme.js';

const THEME_NAMES = { auto: 'system', light: 'light', dark: 'dark' } as const;

export function Shell(): VNode {
  const help = useShortcuts();
  const { params } = route.value;
  const entry = findPage(route.value);
  useEffect(() => {
    document.title = entry === undefined ? 'Conclave' : `${entry.title} – Conclave`;
  }, [entry]);
  useHeartbeat();
  const pages = useRef<HTMLUListElement>(null);
  useEffect(() => {
    const show = (): void => scrollToCurrent(pages.current);
    show();
    addEventListener('resize', show);
    return () => removeEventListener('resize', show);
  }, [entry]);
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
        <ul ref={pages}>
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
        <UserMenu onHelp={help.open} />
      </nav>
      <main id="content" tabIndex={-1}>
        {isDisconnected.value && (
          <Notice tone="warn" title="The cluster is not responding">
            The data shown may be out of date. Retrying automatically.
          </Notice>
        )}
        {entry === undefined ? <NotFound /> : <LazyPage key={entry.name} entry={entry} />}
      </main>
      {help.isOpen && <ShortcutList onClose={help.close} />}
    </div>
  );
}

/** Carries the selected revision over to the pages that show keys. */
function linkParams({ name, view = '' }: PageEntry, { rev = '' }: Params): Params {
  return { view, rev: name === 'keys' || name === 'history' ? rev : '' };
}

/** On small screens, the navigation is a bar that scrolls horizontally. */
function scrollToCurrent(pages: HTMLElement | null): void {
  const current = pages?.querySelector<HTMLElement>('[aria-current]');
  if (pages === null || current == null) return;
  const middle = current.offsetLeft - pages.offsetLeft + current.offsetWidth / 2;
  pages.scrollLeft = middle - pages.clientWidth / 2;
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
