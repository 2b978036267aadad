/** Command line and environment of a member, with the names, precedence and conflicts of etcd. */
import {
  type ArgumentsRead,
  type Flag,
  type Settings,
  checkValue,
  flagFault,
  nearest,
  readArguments,
} from '@conclave/process';
import { FLAGS } from './flag-table.js';
import { ALIASES, OBSOLETE } from './old-flags.js';

/** What somebody asked for, from wherever. */
export type Given =
  | { readonly type: 'read'; readonly settings: Settings; readonly warnings: readonly string[] }
  | Exclude<ArgumentsRead, { readonly type: 'read' }>;

/** By any name it ever had; one that has no effect any more is there, too. */
function findFlag(name: string): Flag | undefined {
  const type = OBSOLETE.get(name);
  if (type === undefined) return FLAGS.get(ALIASES.get(name) ?? name);
  return { name, type: type === 'bool' ? 'bool' : 'string', fallback: '', help: '' };
}

export function parseArguments(args: readonly string[]): Given {
  const given = readArguments(args, {
    program: 'conclave-node',
    find: findFlag,
    meant: (name) => {
      const near = nearest(name, [...FLAGS.keys(), ...ALIASES.keys()]);
      return near === null ? null : `--${near}`;
    },
    takesBooleanWords: false,
  });
  if (given.type !== 'read') return given;
  const settings = new Map(given.settings);
  const obsolete = [...settings.keys()].filter((name) => OBSOLETE.has(name));
  for (const name of obsolete) settings.delete(name);
  const warnings = obsolete.map((name) => obsoleteText(`--${name}`));
  return { type: 'read', settings, warnings };
}

/** `name`: as it was given. */
export function obsoleteText(name: string): string {
  return `${name} has no effect: the flag was removed from etcd`;
}

const CARRIAGE_RETURN = {
  ok: false,
  reason:
    'the value ends with a carriage return; convert the environment file to Unix (LF) line endings',
} as const;

/** Variables of the container's own, not flags. */
const NOT_FLAGS = new Set([
  'ETCD_UNSUPPORTED_ARCH',
  'ETCD_VERIFY',
  'ETCD_VERSION',
  'ETCD_CONFIG_FILE',
]);

/**
 * Adds `CONCLAVE_*` and `ETCD_*` variables to what the command line set. A flag and its variable both
 * set is fatal, as in etcd; unknown variables only warn. CONCLAVE_ wins over ETCD_.
 */
export function withEnvironment(
  { settings, warnings: given }: Extract<Given, { readonly type: 'read' }>,
  environment: Readonly<Record<string, string | undefined>>,
): Given {
  const merged = new Map(settings);
  const warnings = [...given];
  const names = Object.keys(environment).filter((n) => /^(CONCLAVE|ETCD)_/.test(n));
  // Sorted so that ETCD_ comes after CONCLAVE_, and yields to it.
  for (const variable of names.sort()) {
    const value = environment[variable] as string;
    if (NOT_FLAGS.has(variable) || variable === 'CONCLAVE_CONFIG_FILE') continue;
    const name = variable
      .replace(/^(CONCLAVE|ETCD)_/, '')
      .toLowerCase()
      .replaceAll('_', '-');
    const flag = FLAGS.get(ALIASES.get(name) ?? name);
    if (!flag) {
      warnings.push(
        OBSOLETE.has(name)
          ? obsoleteText(variable)
          : `unrecognized environment variable ${variable}`,
      );
      continue;
    }
    if (settings.has(flag.name)) {
      const text =
        `conflicting environment variable "${variable}" is shadowed by corresponding ` +
        'command-line flag (either unset environment variable or disable flag)';
      return flagFault(text, 1);
    }
    if (value === '' || (variable.startsWith('ETCD_') && merged.has(flag.name))) continue;
    // A shell keeps what a file of Windows has at the end of each line.
    const isCut = flag.type !== 'string' || !value.endsWith('\r');
    const checked = isCut ? checkValue(flag, value) : CARRIAGE_RETURN;
    if (!checked.ok) {
      return flagFault(
        `invalid value ${JSON.stringify(value)} for ${variable}: ${checked.reason}`,
        1,
      );
    }
    merged.set(flag.name, checked.value);
  }
  return { type: 'read', settings: merged, warnings };
}
