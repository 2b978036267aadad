/** Parses request targets and normalizes their paths. */

export interface HttpTarget {
  /** Percent-decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** As received, including the `?`. Empty if there is no query. */
  readonly rawQuery: string;
}

const ORIGIN_PREFIX = /^https?:\/\/[^/?#]*/i;

/** Returns null if the target is not a path or cannot be decoded. */
export function parseTarget(target: string): HttpTarget | null {
  const local = target.replace(ORIGIN_PREFIX, '');
  const mark = local.indexOf('?');
  const rawPath = mark < 0 ? local : local.slice(0, mark);
  const rawQuery = mark < 0 ? '' : local.slice(mark);
  if (!rawPath.startsWith('/') && rawPath !== '*') return null;
  try {
    const path = decodeURIComponent(rawPath);
    return { path, query: new URLSearchParams(rawQuery), rawQuery };
  } catch {
    return null;
  }
}

/** Resolves `//`, `/./` and `/../`, and preserves a trailing slash. */
export function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  const clean = `/${parts.join('/')}`;
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean;
}
