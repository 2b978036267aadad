/**
 * Routing. The page and its state are in the URL fragment, such as `#/keys?at=app/&rev=12`. Every
 * view can therefore be shared, and key names never reach servers or proxies in a URL.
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

/** Omits empty parameters. */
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

/** Returns the `rev` parameter, or 0 for the latest revision. */
export function routeRevision(): number {
  const revision = Number(currentRoute.value.params['rev'] ?? 0);
  return Number.isSafeInteger(revision) && revision > 0 ? revision : 0;
}

/** Both the key and the result are encoded as URL parameters. */
export function parentFolder(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

/** Returns a link to a key within its folder. */
export function keyHref(name: Uint8Array, revision = 0): string {
  const key = keyToParam(name);
  const rev = revision === 0 ? '' : String(revision);
  return routeHref('keys', { at: parentFolder(key), key, rev });
}

/** Use `replace` for changes that should not add a history entry, such as typing. */
export function navigate(
  page: string,
  params: Params = {},
  mode: 'push' | 'replace' = 'push',
): void {
  const href = routeHref(page, params);
  if (mode === 'push') location.hash = href;
  else history.replaceState(null, '', href);
  // `hashchange` is asynchronous, and a click before it would act on the previous view.
  currentRoute.value = parseRoute(href);
}

/** Updates parameters of the current page. An empty value removes the parameter. */
export function updateParams(changes: Params, mode: 'push' | 'replace' = 'push'): void {
  const { page, params } = currentRoute.value;
  navigate(page, { ...params, ...changes }, mode);
}
