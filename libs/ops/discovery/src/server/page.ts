/**
 * Maps request paths to the files of the discovery web page, which is built with the console and
 * served from the same directory.
 */
const PAGE = 'discovery.html';
/** The page loads its assets by relative URL. */
const ASSET = /^[\w-]+\.(js|css|svg)$/;

/**
 * Returns the file for `/`, `/ui/TOKEN` or an asset beside either. Returns null for any other path.
 */
export function pageFileAt(path: string): string | null {
  const [, first = '', ...rest] = path.split('/');
  if (first === '' && rest.length === 0) return PAGE;
  const last = rest.at(-1) ?? first;
  if (first !== 'ui' && rest.length > 0) return null;
  if (ASSET.test(last)) return last;
  return first === 'ui' && rest.length <= 2 ? PAGE : null;
}
