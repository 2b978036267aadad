/** The console's pages. Each is loaded on its first visit. */
import type { ComponentType } from 'preact';
import type { IconName } from './components/layout.js';
import type { Route } from './route.js';

export interface PageEntry {
  readonly name: string;
  /** A view of the page that has its own navigation entry. */
  readonly view?: string;
  readonly title: string;
  readonly icon: IconName;
  /** The keyboard shortcut, pressed after `g`. */
  readonly key: string;
  load(): Promise<ComponentType>;
}

export const PAGES: readonly PageEntry[] = [
  {
    name: 'overview',
    title: 'Overview',
    icon: 'overview',
    key: 'o',
    load: async () => (await import('./overview/overview-page.js')).OverviewPage,
  },
  {
    name: 'keys',
    title: 'Keys',
    icon: 'keys',
    key: 'k',
    load: async () => (await import('./keys/keys-page.js')).KeysPage,
  },
  {
    name: 'history',
    title: 'History',
    icon: 'time',
    key: 'h',
    load: async () => (await import('./history/history-page.js')).HistoryPage,
  },
  {
    name: 'live',
    title: 'Live',
    icon: 'live',
    key: 'l',
    load: async () => (await import('./live/live-page.js')).LivePage,
  },
  {
    name: 'live',
    view: 'locks',
    title: 'Locks',
    icon: 'locks',
    key: 'c',
    load: async () => (await import('./live/live-page.js')).LivePage,
  },
  {
    name: 'members',
    title: 'Members',
    icon: 'members',
    key: 'm',
    load: async () => (await import('./members/members-page.js')).MembersPage,
  },
  {
    name: 'backups',
    title: 'Backups',
    icon: 'backups',
    key: 'b',
    load: async () => (await import('./backups/backups-page.js')).BackupsPage,
  },
  {
    name: 'access',
    title: 'Access',
    icon: 'access',
    key: 'a',
    load: async () => (await import('./access/access-page.js')).AccessPage,
  },
  {
    name: 'slow',
    title: 'Performance',
    icon: 'slow',
    key: 's',
    load: async () => (await import('./performance/performance-page.js')).PerformancePage,
  },
];

/** Returns undefined if the route names an unknown page. */
export function findPage({ page, params }: Route): PageEntry | undefined {
  const entries = PAGES.filter(({ name }) => name === page);
  return entries.find(({ view }) => view === params['view']) ?? entries[0];
}
