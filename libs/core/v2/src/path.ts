/** Paths of v2 keys: `/a/b`, and `/` for the root. */

/** The names on the way down to `path`, which Go would clean: no empty ones, no `.` and no `..`. */
export function namesOf(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '' || name === '.') continue;
    if (name === '..') names.pop();
    else names.push(name);
  }
  return names;
}

/** The first `count` of them, as a path; the root is empty here, as clients see it. */
export function joined(names: readonly string[], count = names.length): string {
  let path = '';
  for (let i = 0; i < count; i++) path += `/${names[i]}`;
  return path;
}

/** Whether listings leave it out. */
export function isHidden(name: string): boolean {
  return name.charCodeAt(0) === 0x5f;
}
