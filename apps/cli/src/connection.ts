/**
 * The flags by which every command that talks to a cluster finds it and says who asks: etcdctl's
 * names, and its environment (`ETCDCTL_ENDPOINTS` and so on; `CONCLAVECTL_` goes before it) where a
 * flag is not given.
 */
import { NO_TLS_FILES } from '@conclave/base';
import { Tls } from '@conclave/sockets';
import { type Flags, parseBool, parseWaitMs } from '@conclave/process';
import { parseGoInt } from './go-int.js';
import type { HintContext } from './hints/failure-log.js';

/** What was said of flags, and of nothing else. */
export type Said = Pick<Flags, 'values' | 'switches' | 'switchedOff'>;

export type Environment = Readonly<Record<string, string | undefined>>;

/** A user of the cluster. */
export interface Login {
  readonly name: string;
  /** Null: it is asked for when it is needed. */
  readonly password: string | null;
}

export interface Connection extends HintContext {
  /** URLs, one at least. */
  readonly endpoints: readonly string[];
  readonly commandTimeoutMs: number;
  readonly dialTimeoutMs: number;
  /** Null: https endpoints are judged by the authorities of the system. */
  readonly tls: Tls | null;
  /** Null: nobody, or whom the client certificate names. */
  readonly login: Login | null;
  /** A signed token that tells who asks, in place of a login. */
  readonly token?: string;
  /** Bytes of the largest answer that is taken. */
  readonly answerBytesMax?: number;
}

const ENDPOINTS_MAX = 100;

/** What was said of a flag, or the variable in its place; undefined: nothing. */
export function settingOf(flags: Said, environment: Environment, name: string): string | undefined {
  const said = flags.values.get(name);
  if (said !== undefined) return said;
  if (flags.switches.has(name)) return 'true';
  if (flags.switchedOff.has(name)) return 'false';
  const variable = name.toUpperCase().replaceAll('-', '_');
  return environment[`CONCLAVECTL_${variable}`] || environment[`ETCDCTL_${variable}`] || undefined;
}

/** As they are written in `--endpoints`. */
export function endpointNames(list = '127.0.0.1:2379'): readonly string[] {
  const names = list.split(',').map((text) => text.trim().replace(/\/$/, ''));
  return names.filter((text) => text !== '');
}

/** A text is what is wrong. */
export function readConnection(flags: Said, environment: Environment): Connection | string {
  const of = (name: string, otherwise: string): string =>
    settingOf(flags, environment, name) ?? otherwise;
  const badDuration = (name: string): string =>
    `--${name} must be a duration such as 5s, got ${of(name, '')}`;
  const tls = readTls(of);
  if (typeof tls === 'string') return tls;
  const endpoints = endpointNames(settingOf(flags, environment, 'endpoints')).map((text) =>
    text.includes('://') ? text : `${tls === null ? 'http' : 'https'}://${text}`,
  );
  if (endpoints.length === 0) return '--endpoints must list at least one endpoint';
  if (endpoints.length > ENDPOINTS_MAX)
    return `--endpoints must list at most ${ENDPOINTS_MAX} endpoints`;
  for (const url of endpoints) {
    if (!/^https?:\/\/[^/?#\s]+$/.test(url) || !URL.canParse(url))
      return `--endpoints: ${url} is not a valid host:port or http(s) URL`;
  }
  const commandTimeoutMs = parseWaitMs(of('command-timeout', '5s'));
  if (commandTimeoutMs === null) return badDuration('command-timeout');
  const dialTimeoutMs = parseWaitMs(of('dial-timeout', '2s'));
  if (dialTimeoutMs === null) return badDuration('dial-timeout');
  const answerBytesMax = parseGoInt(of('max-recv-bytes', '0'), 0);
  if (typeof answerBytesMax === 'string') return `--max-recv-bytes: ${answerBytesMax}`;
  const token = of('auth-jwt-token', '');
  const login = token === '' ? loginOf(of('user', ''), of('password', '')) : null;
  return {
    ...{ endpoints, commandTimeoutMs, dialTimeoutMs, tls, login },
    ...(token === '' ? {} : { token }),
    ...(of('cert', '') === '' ? {} : { hasClientCertificate: true }),
    ...(answerBytesMax <= 0n ? {} : { answerBytesMax: Number(answerBytesMax) }),
  };
}

/**
 * `user` is `name` or `name:password`; with a password beside it all of it is the name, as for
 * etcdctl.
 */
function loginOf(user: string, password: string): Login | null {
  if (user === '') return null;
  if (password !== '') return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: null };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

/** Null: plain text, unless an endpoint says https. */
function readTls(of: (name: string, otherwise: string) => string): Tls | string | null {
  const anyServer = parseBool(of('insecure-skip-tls-verify', 'false'));
  const isPlain = parseBool(of('insecure-transport', 'true'));
  const badBoolean = (name: string): string =>
    `--${name} must be true or false, got ${of(name, '')}`;
  if (anyServer === null) return badBoolean('insecure-skip-tls-verify');
  if (isPlain === null) return badBoolean('insecure-transport');
  const [certFile, keyFile, trustedCaFile] = [of('cert', ''), of('key', ''), of('cacert', '')];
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
