/** Reads how systemd would start a unit, including its drop-ins and environment files. */
import { spawnSync } from 'node:child_process';
import { readEnvironmentFiles, unquote } from './environment-files.js';

const PROPERTIES =
  'LoadState,Environment,EnvironmentFiles,PassEnvironment,UnsetEnvironment,ExecStart,User,WorkingDirectory';
const TIMEOUT_MS = 10_000;

export interface UnitSettings {
  /** Without the program's name. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** Empty for root. */
  readonly user: string;
  readonly directory: string;
  /** Why the member may get other settings than these, or null. */
  readonly doubt: string | null;
}

/** Returns null if the host has no such unit. Throws if an environment file cannot be read. */
export function readUnit(unit: string, timeoutMs = TIMEOUT_MS): UnitSettings | null {
  const args = ['show', `--property=${PROPERTIES}`, unit];
  const { stdout } = spawnSync('systemctl', args, { encoding: 'utf8', timeout: timeoutMs });
  return parseUnit(stdout ?? '');
}

/** `shown` is the output of `systemctl show`. */
export function parseUnit(shown: string): UnitSettings | null {
  const values = (name: string): string[] =>
    shown
      .split('\n')
      .flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  if (values('LoadState')[0] !== 'loaded') return null;
  const list = (name: string): string[] =>
    values(name)
      .flatMap((line) => line.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [])
      .map(unquote);
  const environment = Object.fromEntries([
    ...list('Environment').map((pair) => pair.split(/=(.*)/s, 2) as [string, string]),
    ...values('EnvironmentFiles').flatMap((line) => {
      const [, pattern, isOptional] = /^(.*) \(ignore_errors=(?:(yes)|no)\)$/.exec(line) ?? [];
      return pattern ? readEnvironmentFiles(pattern, isOptional !== undefined) : [];
    }),
  ]);
  for (const [name = '', value] of list('UnsetEnvironment').map((one) => one.split(/=(.*)/s))) {
    if (value === undefined || environment[name] === value) delete environment[name];
  }
  // systemctl omits the quotes. An argument with a space becomes two, which the member's parser rejects.
  const [program = '', ...words] =
    /argv\[\]=(.*?) ; ignore_errors=/.exec(values('ExecStart')[0] ?? '')?.[1]?.split(' ') ?? [];
  const args = words.flatMap((one) =>
    /^\$\w+$/.test(one)
      ? splitArguments(environment[one.slice(1)] ?? '')
      : one.replaceAll(/\$\$|\$\{(\w+)\}/g, (_, name?: string) =>
          name === undefined ? '$' : (environment[name] ?? ''),
        ),
  );
  const directory = values('WorkingDirectory')[0]?.replace(/^[!-]/, '') || '/';
  const doubt = findDoubt(program, directory, list('PassEnvironment'));
  return { args, environment, user: values('User')[0] ?? '', directory, doubt };
}

function findDoubt(program: string, directory: string, passed: readonly string[]): string | null {
  if (program !== '' && !/(^|\/)(conclave-node|etcd)$/.test(program)) return `it starts ${program}`;
  if (passed.some((name) => /^(CONCLAVE|ETCD)_/.test(name))) return 'it has PassEnvironment=';
  return directory === '~' ? 'it has WorkingDirectory=~' : null;
}

/** Splits the value of a `$VARIABLE`. Unlike in a shell, a backslash also escapes in single quotes. */
function splitArguments(value: string): string[] {
  const words = value.match(/(?:"(?:\\[^]|[^"\\])*"?|'(?:\\[^]|[^'\\])*'?|\\[^]|[^\s\\])+/g) ?? [];
  return words.map((word) =>
    word.replaceAll(/(["'])((?:\\[^]|(?!\1)[^\\])*)\1?|\\[^]/g, (all, _, quoted?: string) =>
      (quoted ?? all).replaceAll(/\\([^])/g, '$1'),
    ),
  );
}
