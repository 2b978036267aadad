/**
 * The page of a discovery service, which makes tokens and shows a cluster forming, live by server-sent
 * events. It is built beside the console, of the same parts, and served from the same folder.
 */
const PAGE = 'discovery.html';
/** What it is made of, which it names beside itself. */
const ASSET = /^[\w-]+\.(js|css|svg)$/;

/** The file at a path: `/`, `/ui/TOKEN`, and parts beside either; null: the path is not the page's. */
export function pageFileAt(path: string): string | null {
  const [, first = '', ...rest] = path.split('/');
  if (first === '' && rest.length === 0) return PAGE;
  const last = rest.at(-1) ?? first;
  if (first !== 'ui' && rest.length > 0) return null;
  if (ASSET.test(last)) return last;
  return first === 'ui' && rest.length <= 2 ? PAGE : null;
}
