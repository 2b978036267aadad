/** Paths of v2 keys, such as `/a/b`. */

/** Splits a path into segments, resolving empty segments, `.` and `..` like Go's `path.Clean`. */
export function splitPath(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '' || name === '.') continue;
    if (name === '..') names.pop();
    else names.push(name);
  }
  return names;
}

/** Joins the first `count` segments. The root is the empty string, as clients see it. */
export function joinPath(names: readonly string[], count = names.length): string {
  let path = '';
  for (let i = 0; i < count; i++) path += `/${names[i]}`;
  return path;
}

/** Names that start with an underscore are omitted from listings. */
export function isHidden(name: string): boolean {
  return name.charCodeAt(0) === 0x5f;
}
