/** Reads the files that a systemd unit names in `EnvironmentFile=`. See systemd.exec(5). */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readSettingFile } from '@conclave/sockets';

/** Quotes are special only before the first unquoted character. A backslash continues a line. */
const ASSIGNMENT =
  /^[ \t]*(\w+)[ \t]*=[ \t]*((?:(?:"(?:\\[^]|[^"\\])*"|'[^']*')[ \t]*)*)((?:\\[^]|[^\n\\])*)/gm;
const QUOTED = /"(?:\\[^]|[^"\\])*"|'[^']*'/g;

/** Returns the assignments in order. Throws if this user cannot read a file that systemd can. */
export function readEnvironmentFiles(pattern: string, isOptional: boolean): [string, string][] {
  const texts = expand(pattern).flatMap((file) =>
    unlessMissing(() => [readSettingFile(file).toString()]),
  );
  if (texts.length === 0 && !isOptional)
    throw new Error(`the unit's environment file ${pattern} does not exist`);
  return texts
    .flatMap((text) => [...text.matchAll(ASSIGNMENT)])
    .map(([, name = '', quoted = '', rest = '']) => [
      name,
      [...(quoted.match(QUOTED) ?? []), rest.trim()].map(unquote).join(''),
    ]);
}

export function unquote(value: string): string {
  if (value.startsWith("'")) return value.slice(1, -1);
  const isQuoted = value.startsWith('"');
  const escape = isQuoted ? /\\(["\\`$\n])/g : /\\([^])/g;
  const inner = isQuoted ? value.slice(1, -1) : value;
  return inner.replaceAll(escape, (_, character: string) => (character === '\n' ? '' : character));
}

/** Expands an absolute pattern as glob(3) does. Node.js 20 has no `fs.glob`. */
function expand(pattern: string): string[] {
  if (/\\|\[[:.=]|\[[!^]?\]/.test(pattern))
    throw new Error(`cannot expand EnvironmentFile=${pattern}; add -- and the member's flags`);
  let paths = ['/'];
  for (const part of pattern.split('/')) {
    paths = paths.flatMap((parent) =>
      matchingNames(parent, part).map((name) => join(parent, name)),
    );
  }
  return paths.sort();
}

function matchingNames(directory: string, pattern: string): string[] {
  if (!/[*?[]/.test(pattern)) return [pattern];
  const source = pattern.replaceAll(/\[[^\]]+\]|\W/g, (token) => {
    if (token.length > 1) return token.replace('[!', '[^');
    return { '*': '.*', '?': '.' }[token] ?? `\\${token}`;
  });
  const matcher = RegExp(`^${pattern.startsWith('.') ? '' : '(?!\\.)'}${source}$`);
  return unlessMissing(() => readdirSync(directory)).filter((name) => matcher.test(name));
}

function unlessMissing(read: () => string[]): string[] {
  try {
    return read();
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (['ENOENT', 'ENOTDIR', 'EISDIR'].includes(code)) return [];
    throw error;
  }
}
