/**
 * Where one is in the console. It stands in the address behind the `#`, so each view can be sent to a colleague,
 * and neither servers nor proxies learn names of keys from it: `#/keys?at=app/&rev=12`.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import { keyToParam } from './key-param.js';

export type Params = Readonly<Record<string, string>>;

export interface Route {
  readonly page: string;
  readonly params: Params;
}

const DEFAULT_PAGE = 'overview';

export function parseRoute(hash: string): Route {
  const [path = '', query = ''] = hash.replace(/^#?\/?/, '').split('?', 2);
  return {
    page: path === '' ? DEFAULT_PAGE : path,
    params: Object.fromEntries(new URLSearchParams(query)),
  };
}

/** For links. Empty parameters are left out. */
export function routeHref(page: string, params: Params = {}): string {
  const query = Object.entries(params)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `${name}=${encodeURIComponent(value).replaceAll('%2F', '/')}`)
    .join('&');
  return `#/${page}${query === '' ? '' : `?${query}`}`;
}

const currentRoute = signal(parseRoute(location.hash));
export const route: ReadonlySignal<Route> = currentRoute;

addEventListener('hashchange', () => {
  currentRoute.value = parseRoute(location.hash);
});

/** At which keys are shown, by `rev`; 0: now. */
export function routeRevision(): number {
  const revision = Number(currentRoute.value.params['rev'] ?? 0);
  return Number.isSafeInteger(revision) && revision > 0 ? revision : 0;
}

/** Of the folder that a key is in, both as they stand in the address. */
export function parentFolder(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

/** A key in its folder. */
export function keyHref(name: Uint8Array, revision = 0): string {
  const key = keyToParam(name);
  const rev = revision === 0 ? '' : String(revision);
  return routeHref('keys', { at: parentFolder(key), key, rev });
}

/** `replace`: the way back leads past the place that is left, as while one is typing. */
export function navigate(
  page: string,
  params: Params = {},
  mode: 'push' | 'replace' = 'push',
): void {
  const href = routeHref(page, params);
  if (mode === 'push') {
    location.hash = href;
    return;
  }
  history.replaceState(null, '', href);
  currentRoute.value = parseRoute(href);
}

/** The same page with some parameters changed; an empty one goes. */
export function updateParams(changes: Params, mode: 'push' | 'replace' = 'push'): void {
  const { page, params } = currentRoute.value;
  navigate(page, { ...params, ...changes }, mode);
}
