/**
 * The URLs, credentials and TLS files in flags, mostly for connections that a server opens as a client
 * of another cluster.
 */
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { checkPemFile, parseListenUrl, readSettingFile } from '@conclave/sockets';
import type { FlagSubset } from '../flags/flag-table.js';
import type { Flag } from '../flags/flag-values.js';

/** Each path is '' if it is not set. */
export interface DialFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export function readDialFiles<Prefix extends string>(
  read: FlagSubset<Flag<`${NoInfer<Prefix>}${'cacert' | 'cert' | 'key'}`, 'string'>>,
  prefix: Prefix,
): DialFiles {
  return {
    caFile: read.text(`${prefix}cacert`),
    certFile: read.text(`${prefix}cert`),
    keyFile: read.text(`${prefix}key`),
  };
}

/** Returns an error if TLS files are set, but `flag` has no URL or has one without TLS. */
export function dialTlsErrors(
  { caFile, certFile }: DialFiles,
  prefix: string,
  flag: string,
  urls: readonly string[],
): string[] {
  const isPlain = urls.length === 0 || urls.some((url) => /^http:/i.test(url));
  if (!isPlain || (caFile === '' && certFile === '')) return [];
  const advice =
    urls.length === 0 && prefix === 'discovery-'
      ? 'with --discovery, remove these flags, and set NODE_EXTRA_CA_CERTS to the CA file'
      : 'use https URLs, or remove these flags';
  return [
    `--${prefix}cacert, --${prefix}cert and --${prefix}key require https URLs in --${flag}; ${advice}`,
  ];
}

/** The contents of the files. */
export type DialSecrets = Readonly<Partial<Record<'ca' | 'cert' | 'key', Buffer>>>;

/**
 * Reads the files. `prefix` is that of the `cacert`, `cert` and `key` flags, for error messages.
 * Returns null if no file is set, in which case the default CAs apply. Throws if a file cannot
 * be used.
 */
export function readDialSecrets(given: DialFiles, prefix: string): DialSecrets | null {
  const all = [
    ['ca', `--${prefix}cacert`, given.caFile],
    ['cert', `--${prefix}cert`, given.certFile],
    ['key', `--${prefix}key`, given.keyFile],
  ] as const;
  const files = all.filter(([, , file]) => file !== '');
  if (files.length === 0) return null;
  const tls: { ca?: Buffer; cert?: Buffer; key?: Buffer } = {};
  for (const [name, flag, file] of files) {
    const bytes = readFlagFile(flag, file);
    checkPemFile(`${flag}: ${file}`, bytes, name === 'key' ? 'key' : 'certificate');
    try {
      // `createSecureContext` accepts a bundle without certificates, and then trusts no server.
      if (name !== 'key') new X509Certificate(bytes);
    } catch {
      throw new Error(`${flag}: ${file} is not a valid certificate`);
    }
    tls[name] = bytes;
  }
  try {
    createSecureContext(tls);
  } catch (error) {
    throw new Error(`${files.map(([, flag]) => flag).join(', ')}: ${(error as Error).message}`);
  }
  return tls;
}

function readFlagFile(flag: string, file: string): Buffer {
  try {
    return readSettingFile(file);
  } catch (error) {
    throw new Error(`${flag}: cannot read ${file}: ${(error as Error).message}`);
  }
}

export function isHttpUrl(text: string): boolean {
  return URL.canParse(text) && ['http:', 'https:'].includes(new URL(text).protocol);
}

/**
 * Returns an error for each of `urls` that is not an http or https URL. If they may contain a token or
 * credentials, it has the URL's position instead of its text.
 */
export function httpUrlErrors(flag: string, urls: readonly string[]): string[] {
  const isSecret = flag === 'discovery' || urls.some((url) => url.includes('@'));
  return urls.flatMap((url, i) =>
    isHttpUrl(url)
      ? []
      : `--${flag}: ${isSecret ? `URL ${i + 1}` : url} is not a valid http or https URL`,
  );
}

/** Splits the value of `--discovery`. A comma that no scheme follows is part of a token. */
export function splitDiscoveryUrls(text: string): string[] {
  return text.split(/\s*,\s*(?=https?:\/\/)/i);
}

export function discoveryUrlErrors(text: string): string[] {
  const urls = splitDiscoveryUrls(text);
  const isBare = (url: string): boolean => isHttpUrl(url) && new URL(url).pathname === '/';
  return [
    ...httpUrlErrors('discovery', urls),
    ...urls.flatMap((url, i) =>
      isBare(url) ? `--discovery: URL ${i + 1} does not include a token` : [],
    ),
  ];
}

/** Returns an error for each of `urls` that a server cannot listen on. */
export function listenUrlErrors(urls: readonly string[]): string[] {
  return urls.flatMap((url) => {
    try {
      parseListenUrl(url);
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  });
}

/** Splits `name:password`. Returns null if there is no colon. */
export function parseCredentials(text: string): { name: string; password: string } | null {
  const colon = text.indexOf(':');
  return colon < 0 ? null : { name: text.slice(0, colon), password: text.slice(colon + 1) };
}
