/**
 * Reads a YAML or JSON configuration file as etcd does. Keys are flag names in any letter case, and some
 * are in sections. Values may be `yes` or `on`, integers with `_`, or durations in nanoseconds.
 *
 * Invariant: a message has no unknown key and no invalid value from the file, because a misplaced password
 * becomes one of them. It gives the line instead.
 */
import { describeYamlError, fileText, hideSecrets, invisibleCharacterIn } from '@conclave/base';
import {
  type Flag,
  type IgnoredSetting,
  type ServerFlagTable,
  type SettingsResult,
  checkValue,
  configError,
  findFlag,
  isTypo,
  nearest,
  obsoleteFlagWarning,
  parseYamlDocuments,
  withLogFormat,
} from '@conclave/process';
import { type Document, type LineCounter, isMap, isScalar, isSeq } from 'yaml';
import { ALIASES, DEFAULT_FLAGS, FLAG_TABLE, type NodeFlag, OBSOLETE } from './flag-table.js';

/** etcd's sample file has 5 KiB. */
export const CONFIG_FILE_BYTES_MAX = 1024 * 1024;

/** Maps the keys in sections to flags. */
const SECTION_KEYS: ReadonlyMap<string, NodeFlag['name']> = new Map([
  ['client-transport-security.cert-file', 'cert-file'],
  ['client-transport-security.key-file', 'key-file'],
  ['client-transport-security.client-cert-file', 'client-cert-file'],
  ['client-transport-security.client-key-file', 'client-key-file'],
  ['client-transport-security.client-cert-auth', 'client-cert-auth'],
  ['client-transport-security.trusted-ca-file', 'trusted-ca-file'],
  ['client-transport-security.auto-tls', 'auto-tls'],
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-transport-security.cert-file', 'peer-cert-file'],
  ['peer-transport-security.key-file', 'peer-key-file'],
  ['peer-transport-security.client-cert-file', 'peer-client-cert-file'],
  ['peer-transport-security.client-key-file', 'peer-client-key-file'],
  ['peer-transport-security.client-cert-auth', 'peer-client-cert-auth'],
  ['peer-transport-security.trusted-ca-file', 'peer-trusted-ca-file'],
  ['peer-transport-security.auto-tls', 'peer-auto-tls'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
  ['peer-transport-security.skip-client-san-verification', 'peer-skip-client-san-verification'],
  ['socket-options.reuse-port', 'socket-reuse-port'],
  ['socket-options.reuse-address', 'socket-reuse-address'],
  ['discovery-config.token', 'discovery-token'],
  ['discovery-config.client.endpoints', 'discovery-endpoints'],
  ['discovery-config.client.dial-timeout', 'discovery-dial-timeout'],
  ['discovery-config.client.request-timeout', 'discovery-request-timeout'],
  ['discovery-config.client.keepalive-time', 'discovery-keepalive-time'],
  ['discovery-config.client.keepalive-timeout', 'discovery-keepalive-timeout'],
  ['discovery-config.client.secure.cert', 'discovery-cert'],
  ['discovery-config.client.secure.key', 'discovery-key'],
  ['discovery-config.client.secure.cacert', 'discovery-cacert'],
  ['discovery-config.client.secure.insecure-transport', 'discovery-insecure-transport'],
  ['discovery-config.client.secure.insecure-skip-tls-verify', 'discovery-insecure-skip-tls-verify'],
  ['discovery-config.client.auth.username', 'discovery-user'],
  ['discovery-config.client.auth.password', 'discovery-password'],
]);

/** The booleans of YAML 1.1 other than `true` and `false`. */
const BOOLEANS: ReadonlyMap<string, string> = new Map([
  ['yes', 'true'],
  ['y', 'true'],
  ['on', 'true'],
  ['no', 'false'],
  ['n', 'false'],
  ['off', 'false'],
]);

type Mapping = Readonly<Record<string, unknown>>;

/** etcd applies this key, but has no flag for it. */
const CLIENT_ALLOWED_CN = 'client-transport-security.allowed-cn';

interface YamlFile {
  /** The first document, which is the only one that etcd reads. */
  readonly mapping: Mapping;
  /** The keys of all documents in order, including those that a later key replaces. */
  readonly keys: readonly WrittenKey[];
}

interface WrittenKey {
  /** Lowercased, as `section.key`. */
  readonly path: string;
  readonly line: number;
  /** Null for a mapping, whose keys follow. */
  readonly value: unknown;
  readonly hasAnchor: boolean;
  readonly isFirstDocument: boolean;
}

/** etcd ignores an unknown key, so it causes only a warning unless it resembles a security setting. */
export function parseConfigFile(
  bytes: Uint8Array,
  table: ServerFlagTable = FLAG_TABLE,
): SettingsResult {
  const text = fileText(bytes);
  if (!text.ok) return configError(`cannot read the config file: ${text.reason}`, 1);
  const file = parseYaml(text.text);
  if (typeof file === 'string') return configError(file, 1);
  const settings = new Map<string, string>();
  const errors: string[] = [];
  const warnings: string[] = [];
  const ignored = overriddenKeys(file, table, warnings);
  const written = new Map(
    file.keys.filter((one) => one.isFirstDocument).map((one) => [one.path, one]),
  );
  for (const [key, value] of flatten(file.mapping, isSection)) {
    const name = SECTION_KEYS.get(key) ?? key;
    const flag = findFlag(table, name);
    if (flag !== undefined) {
      const problem = readValue(settings, flag, value);
      if (problem !== null) errors.push(`config file: ${key}: ${problem}`);
      const invisible = typeof value === 'string' && invisibleCharacterIn(value);
      if (invisible) warnings.push(`config file: ${key} has the invisible character ${invisible}`);
    } else if (isSection(key)) {
      if (value !== null) errors.push(`config file: ${key} must be a mapping`);
    } else if (OBSOLETE.has(name)) {
      warnings.push(`config file: ${obsoleteFlagWarning(key)}`);
    } else if (key === CLIENT_ALLOWED_CN && scalarText(value) !== '') {
      errors.push(`config file: ${key} is not supported; use allowed-hostname, or a separate CA`);
    } else {
      const where = (path: string): string => {
        const line = (written.get(path) ?? written.get(key))?.line;
        return line === undefined ? 'a merged key' : `the key in line ${line}`;
      };
      const names = table.flags.map((one) => one.name);
      const near = nearest(key, [...names, ...ALIASES.keys(), ...SECTION_KEYS.keys()]);
      const hint = near === null ? '' : ` (did you mean ${near}?)`;
      warnings.push(`config file: ${where(key)} is unknown and ignored${hint}`);
      // A mapping with an anchor takes effect wherever an alias names it.
      if (written.get(key)?.hasAnchor) continue;
      for (const [path, inner] of flatten({ [key]: value }, () => true)) {
        ignored.push(
          ignoredKey(
            path,
            inner,
            (meant) =>
              `${where(path)} is unknown, and would protect nothing; write ${meant} instead`,
          ),
        );
      }
    }
  }
  if (errors.length > 0) {
    return withLogFormat(configError(errors.join('\n'), 1), settings.get('log-format'));
  }
  if (settings.size === 0) warnings.push('config file: no settings found; using the defaults');
  defaultAdvertiseClientUrls(settings, warnings);
  return { type: 'read', settings, warnings, ignored };
}

/** Returns the key of a flag as etcd's sample file has it. */
export function configFileKey(flag: string): string {
  const path = [...SECTION_KEYS].find(([, name]) => name === flag)?.[0] ?? flag;
  const dot = path.lastIndexOf('.');
  return dot < 0 ? path : `${path.slice(dot + 1)} in the section ${path.slice(0, dot)}`;
}

/** `describe` receives the key that was probably meant. */
function ignoredKey(
  path: string,
  value: unknown,
  describe: (meant: string) => string,
): IgnoredSetting {
  const letters = (text: string): string => text.replaceAll(/[^a-z]/g, '');
  const inSection =
    SECTION_KEYS.get(path) ??
    [...SECTION_KEYS].find(([key]) => isTypo(letters(path), letters(key)))?.[1];
  const last = path.slice(path.lastIndexOf('.') + 1);
  const isForPeers =
    /peer.*\./.test(path) && /cert|key|ca|crl|auto/.test(last) && !last.includes('peer');
  return {
    name: inSection ?? (isForPeers ? `peer-${last}` : last),
    value: scalarText(value),
    refusal: (flag) => `config file: ${describe(configFileKey(flag))}, or remove it`,
  };
}

/** Returns the keys that a later key replaces, and those after the first document. */
function overriddenKeys(
  { keys }: YamlFile,
  table: ServerFlagTable,
  warnings: string[],
): IgnoredSetting[] {
  const ignored: IgnoredSetting[] = [];
  const later = new Set<string>();
  const repeated = new Set<string>();
  for (const { path, isFirstDocument } of keys) {
    if (isFirstDocument) (later.has(path) ? repeated : later).add(path);
  }
  for (const path of repeated) {
    if (!isSection(path) && !findFlag(table, SECTION_KEYS.get(path) ?? path)) continue;
    warnings.push(
      `config file: ${path} is set more than once; only the last value is used, so merge them`,
    );
  }
  for (const { path, line, value, isFirstDocument } of keys) {
    const isRepeated = repeated.has(path) || repeated.has(path.split('.')[0] as string);
    if (isFirstDocument && !isRepeated) continue;
    const reason = isFirstDocument
      ? 'is replaced by a repeated key or section'
      : 'follows the first YAML document';
    ignored.push(
      ignoredKey(
        path,
        value,
        (meant) =>
          `the key in line ${line} ${reason}, and would protect nothing; set ${meant} once`,
      ),
    );
  }
  if (keys.some((one) => !one.isFirstDocument)) {
    warnings.push('config file: ignoring all YAML documents after the first');
  }
  return ignored;
}

/**
 * On the command line, `--listen-client-urls` requires `--advertise-client-urls`. In a file, etcd
 * does not require it.
 */
function defaultAdvertiseClientUrls(settings: Map<string, string>, warnings: string[]): void {
  const name = 'advertise-client-urls';
  if (!settings.has('listen-client-urls') || settings.has(name)) return;
  const advertised = DEFAULT_FLAGS.text(name);
  settings.set(name, advertised);
  warnings.push(`config file: ${name} is not set; advertising ${advertised}`);
}

/** Returns an error message for invalid YAML, or if the first document is not a mapping. */
function parseYaml(text: string): YamlFile | string {
  try {
    const { first, others, lines } = parseYamlDocuments(text, CONFIG_FILE_BYTES_MAX, {
      merge: true,
    });
    const mapping = valueOf(first) ?? {};
    if (!isMapping(mapping))
      return 'the config file must contain a mapping of flag names to values';
    const keys = [first, ...others].flatMap((one) => [
      ...writtenKeys(one.contents, one === first, lines),
    ]);
    return { mapping, keys };
  } catch (error) {
    return `cannot parse the config file: ${(error as Error).message}`;
  }
}

/** `parseYamlDocuments` has already limited the aliases. */
function valueOf(document: Document): unknown {
  try {
    return document.toJS({ maxAliasCount: -1 });
  } catch {
    // The library's message may quote the file.
    throw new Error(describeYamlError('BAD_ALIAS'));
  }
}

function* writtenKeys(
  node: unknown,
  isFirstDocument: boolean,
  lines: LineCounter,
  above = '',
): Generator<WrittenKey> {
  if (!isMap(node)) return;
  for (const { key, value } of node.items) {
    // The value of the merge key `<<` is a symbol.
    if (!isScalar(key) || typeof key.value === 'symbol') continue;
    const path = above + String(key.value).toLowerCase();
    const { line } = lines.linePos(key.range?.[0] ?? 0);
    const items = isSeq(value) ? value.items : [value];
    yield {
      path,
      line,
      value: isMap(value) ? null : items.flatMap((item) => (isScalar(item) ? [item.value] : [])),
      hasAnchor: isMap(value) && value.anchor !== undefined,
      isFirstDocument,
    };
    yield* writtenKeys(value, isFirstDocument, lines, `${path}.`);
  }
}

function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isSection(path: string): boolean {
  for (const key of SECTION_KEYS.keys()) if (key.startsWith(`${path}.`)) return true;
  return false;
}

/** The deepest keys are those of `discovery-config.client.secure`. */
const DEPTH_MAX = 4;

/** Yields each lowercased key with its value, as `section.key` in a mapping that `enters` accepts. */
function* flatten(
  mapping: Mapping,
  enters: (path: string) => boolean,
  above: readonly string[] = [],
): Generator<readonly [string, unknown]> {
  for (const [key, value] of Object.entries(mapping)) {
    const keys = [...above, key.toLowerCase()];
    const path = keys.join('.');
    if (isMapping(value) && keys.length < DEPTH_MAX && enters(path))
      yield* flatten(value, enters, keys);
    else yield [path, value];
  }
}

/** Joins a list with commas, and omits everything but scalars. */
function scalarText(value: unknown): string {
  return [value]
    .flat()
    .filter((part) => typeof part !== 'object')
    .map(String)
    .join(',');
}

/**
 * Sets the flag, or returns an error message. An empty value, as in `wal-dir:`, keeps the default.
 */
function readValue(settings: Map<string, string>, flag: Flag, value: unknown): string | null {
  if (value === null) return null;
  if ([value].flat().some((part) => typeof part === 'object')) {
    return 'expected a scalar or a list of scalars';
  }
  const text = asOnCommandLine(flag, scalarText(value), typeof value === 'number');
  const checked = checkValue(flag, text);
  // YAML appends an indented line to the value above it, after a space.
  if (!checked.ok) return hideSecrets(checked.reason, [text]).replace(/(:\/\/\S*) .*/s, '$1 ...');
  settings.set(flag.name, checked.value);
  return null;
}

function asOnCommandLine(flag: Flag, text: string, isNumber: boolean): string {
  const digits = text.replaceAll('_', '');
  switch (flag.type) {
    case 'bool':
      return BOOLEANS.get(text.toLowerCase()) ?? text;
    case 'int':
    case 'uint':
      // This also accepts 0b101 and 1e5, which are invalid on the command line.
      return digits !== '' && Number.isInteger(Number(digits)) ? String(Number(digits)) : text;
    case 'duration':
      return isNumber || (digits !== text && /^-?\d+$/.test(digits)) ? `${digits}ns` : text;
    default:
      return text;
  }
}
