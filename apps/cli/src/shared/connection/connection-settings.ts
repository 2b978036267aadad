/**
 * Reads the connection flags, which have etcdctl's names. A flag that is not set falls back to
 * `CONCLAVECTL_<FLAG>`, and then to `ETCDCTL_<FLAG>`.
 */
import { NO_TLS_FILES } from '@conclave/base';
import { FlagReader, parseBool, parseWaitMs } from '@conclave/process';
import { Tls } from '@conclave/sockets';
import type { Environment } from '../command.js';
import { CONNECTION, type ConnectionFlagName, type KnownFlag } from '../flags/flag-table.js';
import { parseGoInt } from '../flags/parse-flags.js';
import type { HintContext } from '../hints/failure-log.js';

export interface Login {
  readonly name: string;
  /** Null prompts for the password when it is first needed. */
  readonly password: string | null;
}

export interface ConnectionSettings extends HintContext {
  /** At least one URL. */
  readonly endpoints: readonly string[];
  readonly commandTimeoutMs: number;
  readonly dialTimeoutMs: number;
  /** If null, https endpoints are verified against the system's CAs. */
  readonly tls: Tls | null;
  /** If null, the user is anonymous or identified by the client certificate. */
  readonly login: Login | null;
  /** A JWT to use instead of `login`. */
  readonly token?: string;
  /** The maximum size of a response. */
  readonly responseBytesMax?: number;
}

const ENDPOINTS_MAX = 100;

/** Returns the value of a connection flag, or else of its environment variable, or else its default. */
export function settingOf(
  flags: FlagReader<KnownFlag>,
  environment: Environment,
  name: ConnectionFlagName,
): string {
  const variable = name.toUpperCase().replaceAll('-', '_');
  const inherited = environment[`CONCLAVECTL_${variable}`] || environment[`ETCDCTL_${variable}`];
  return flags.given(name) ?? (inherited || flags.text(name));
}

/**
 * Returns the connection flags for a second cluster. A flag such as `--${prefix}cert` becomes
 * `--cert`. If `inherits` is true, a flag without the prefix applies unless it is overridden.
 */
export function prefixedFlags(
  flags: FlagReader<KnownFlag>,
  prefix: string,
  endpoints: string,
  inherits: boolean,
): FlagReader<KnownFlag> {
  const settings = new Map<string, string>();
  for (const { name } of CONNECTION) {
    const own = flags.given((prefix + name) as KnownFlag['name']);
    const value = own ?? (inherits ? flags.given(name) : undefined);
    if (value !== undefined) settings.set(name, value);
  }
  return new FlagReader<KnownFlag>(CONNECTION, settings.set('endpoints', endpoints));
}

/** Splits `--endpoints`, without adding schemes. */
export function endpointNames(list: string): readonly string[] {
  const names = list.split(',').map((text) => text.trim().replace(/\/$/, ''));
  return names.filter((text) => text !== '');
}

/** Returns an error message if the flags are invalid. */
export function readConnection(
  flags: FlagReader<KnownFlag>,
  environment: Environment,
): ConnectionSettings | string {
  const of = (name: ConnectionFlagName): string => settingOf(flags, environment, name);
  const badDuration = (name: ConnectionFlagName): string =>
    `--${name} must be a duration such as 5s, got ${of(name)}`;
  const tls = readTls(of);
  if (typeof tls === 'string') return tls;
  const endpoints = endpointNames(of('endpoints')).map((text) =>
    text.includes('://') ? text : `${tls === null ? 'http' : 'https'}://${text}`,
  );
  if (endpoints.length === 0) return '--endpoints must list at least one endpoint';
  if (endpoints.length > ENDPOINTS_MAX)
    return `--endpoints must list at most ${ENDPOINTS_MAX} endpoints`;
  if (of('endpoints').includes('@')) return '--endpoints must not contain credentials; use --user';
  for (const url of endpoints) {
    if (!/^https?:\/\/[^/?#\s]+$/.test(url) || !URL.canParse(url))
      return `--endpoints: ${url} is not a valid host:port or http(s) URL`;
  }
  const commandTimeoutMs = parseWaitMs(of('command-timeout'));
  if (commandTimeoutMs === null) return badDuration('command-timeout');
  const dialTimeoutMs = parseWaitMs(of('dial-timeout'));
  if (dialTimeoutMs === null) return badDuration('dial-timeout');
  const responseBytesMax = parseGoInt(of('max-recv-bytes'), 0);
  if (typeof responseBytesMax === 'string') return `--max-recv-bytes: ${responseBytesMax}`;
  const token = of('auth-jwt-token');
  const login = token === '' ? loginOf(of('user'), of('password')) : null;
  const plain = endpoints.find((url) => url.startsWith('http:'));
  if (plain !== undefined && requiresTls({ tls, login, ...(token !== '' && { token }) })) {
    return (
      `--endpoints: ${plain} would receive the credentials without TLS, although a TLS flag or variable ` +
      'such as --cacert is set; use an https URL, or remove the TLS settings'
    );
  }
  return {
    endpoints,
    commandTimeoutMs,
    dialTimeoutMs,
    tls,
    login,
    ...(token === '' ? {} : { token }),
    ...(of('cert') === '' ? {} : { hasClientCertificate: true }),
    ...(responseBytesMax <= 0n ? {} : { responseBytesMax: Number(responseBytesMax) }),
  };
}

/** Without credentials, an `http` URL overrides the TLS settings, as in etcdctl. */
export function requiresTls({
  tls,
  login,
  token,
}: Pick<ConnectionSettings, 'tls' | 'login' | 'token'>): boolean {
  return tls !== null && (login !== null || token !== undefined);
}

/**
 * `user` is `name` or `name:password`. As in etcdctl, if `password` is set, all of `user` is the
 * name.
 */
function loginOf(user: string, password: string): Login | null {
  if (user === '') return null;
  if (password !== '') return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: null };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

/** Returns null if no TLS flag is set, and an error message if one is invalid. */
function readTls(of: (name: ConnectionFlagName) => string): Tls | string | null {
  const anyServer = parseBool(of('insecure-skip-tls-verify'));
  const isPlain = parseBool(of('insecure-transport'));
  const badBoolean = (name: ConnectionFlagName): string =>
    `--${name} must be true or false, got ${of(name)}`;
  if (anyServer === null) return badBoolean('insecure-skip-tls-verify');
  if (isPlain === null) return badBoolean('insecure-transport');
  const [certFile, keyFile, trustedCaFile] = [of('cert'), of('key'), of('cacert')];
  if ((certFile === '') !== (keyFile === '')) {
    return `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`;
  }
  if (certFile + trustedCaFile === '' && !anyServer && isPlain) return null;
  try {
    return new Tls({ ...NO_TLS_FILES, certFile, keyFile, trustedCaFile }, { anyServer });
  } catch (error) {
    return (error as Error).message;
  }
}
