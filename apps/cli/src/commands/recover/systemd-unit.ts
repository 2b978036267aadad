/** Reads how systemd would start a unit, including its drop-ins and environment files. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

const PROPERTIES = 'LoadState,Environment,EnvironmentFiles,ExecStart,User,WorkingDirectory';
const TIMEOUT_MS = 10_000;

export interface UnitSettings {
  /** Without the program's name. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** Empty for root. */
  readonly user: string;
  readonly directory: string;
}

/** Returns null if the host has no such unit. Throws if an environment file cannot be read. */
export function readUnit(unit: string): UnitSettings | null {
  const args = ['show', `--property=${PROPERTIES}`, unit];
  const { stdout } = spawnSync('systemctl', args, { encoding: 'utf8', timeout: TIMEOUT_MS });
  return parseUnit(stdout ?? '');
}

/** `shown` is the output of `systemctl show`. */
export function parseUnit(shown: string): UnitSettings | null {
  const values = (name: string): string[] =>
    shown
      .split('\n')
      .flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  if (values('LoadState')[0] !== 'loaded') return null;
  const inline = values('Environment').flatMap(
    (line) => line.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [],
  );
  const files = values('EnvironmentFiles').flatMap((line) => {
    const [, file = '', isOptional] = /^(.*) \(ignore_errors=(?:(yes)|no)\)$/.exec(line) ?? [];
    return file === '' || (isOptional && !existsSync(file)) ? [] : readFileSync(file, 'utf8');
  });
  const environment = Object.fromEntries([
    ...inline.map(unquote).map((pair) => pair.split(/=(.*)/s, 2) as [string, string]),
    ...files.flatMap(parseEnvironmentFile),
  ]);
  const [, ...words] =
    /argv\[\]=(.*?) ; ignore_errors=/.exec(values('ExecStart')[0] ?? '')?.[1]?.split(' ') ?? [];
  const args = words.flatMap((one) =>
    /^\$\w+$/.test(one)
      ? (environment[one.slice(1)]?.match(/\S+/g) ?? [])
      : one.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => environment[name] ?? ''),
  );
  const directory = values('WorkingDirectory')[0]?.replace(/^[!-]/, '') || '/';
  return { args, environment, user: values('User')[0] ?? '', directory };
}

/** A value can be quoted, and a backslash at the end of a line continues it. See systemd.exec(5). */
function parseEnvironmentFile(text: string): [string, string][] {
  const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*("(?:\\[^]|[^"\\])*"|'[^']*'|(?:\\[^]|[^\n\\])*)/gm;
  return [...text.matchAll(assignment)].map(([, name = '', value = '']) => [
    name,
    unquote(value.trim()),
  ]);
}

function unquote(value: string): string {
  if (value.startsWith("'")) return value.slice(1, -1);
  const isQuoted = value.startsWith('"');
  const escape = isQuoted ? /\\(["\\`$\n])/g : /\\([^])/g;
  const inner = isQuoted ? value.slice(1, -1) : value;
  return inner.replaceAll(escape, (_, character: string) => (character === '\n' ? '' : character));
}
