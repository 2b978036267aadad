/**
 * Maps the cipher suite names of etcd's flags, which are Go's, to OpenSSL's names.
 *
 * As in Go, the selection applies to TLS 1.2 only. The three TLS 1.3 suites are always enabled.
 */

const TLS13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

const NAMES: ReadonlyMap<string, string> = new Map([
  ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', 'ECDHE-ECDSA-AES128-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256', 'ECDHE-RSA-AES128-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA', 'ECDHE-ECDSA-AES128-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA', 'ECDHE-RSA-AES128-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA', 'ECDHE-ECDSA-AES256-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA', 'ECDHE-RSA-AES256-SHA'],
  ['TLS_RSA_WITH_AES_128_GCM_SHA256', 'AES128-GCM-SHA256'],
  ['TLS_RSA_WITH_AES_256_GCM_SHA384', 'AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA256', 'AES128-SHA256'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_RSA_WITH_AES_256_CBC_SHA', 'AES256-SHA'],
]);

/** Suites that etcd accepts and that Node's OpenSSL is built without. */
const UNSUPPORTED: ReadonlySet<string> = new Set([
  'TLS_RSA_WITH_RC4_128_SHA',
  'TLS_RSA_WITH_3DES_EDE_CBC_SHA',
  'TLS_ECDHE_ECDSA_WITH_RC4_128_SHA',
  'TLS_ECDHE_RSA_WITH_RC4_128_SHA',
  'TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA',
]);

/** Returns why the configured suites cannot be used, or null. */
export function cipherSuitesError(names: readonly string[]): string | null {
  const usable = names.filter((name) => !UNSUPPORTED.has(name));
  const unknown = usable.find((name) => !NAMES.has(name) && !TLS13.includes(name));
  if (unknown !== undefined) return `unexpected TLS cipher suite ${JSON.stringify(unknown)}`;
  if (usable.length > 0 || names.length === 0) return null;
  return `--cipher-suites: Node.js supports none of ${names.join(', ')}; add a suite such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`;
}

/** Returns a warning for each configured suite that is ignored. */
export function cipherWarnings(names: readonly string[]): string[] {
  return names
    .filter((name) => UNSUPPORTED.has(name))
    .map((name) => `ignoring TLS cipher suite ${name}, which Node.js does not support`);
}

/** Returns an OpenSSL cipher list. The default is every suite with forward secrecy. */
export function openSslCiphers(names: readonly string[]): string {
  const all = [...NAMES.keys()].filter((name) => name.startsWith('TLS_ECDHE'));
  const wanted = (names.length === 0 ? all : names).map((name) => NAMES.get(name));
  const known = wanted.filter((name): name is string => name !== undefined);
  return [...TLS13, ...new Set(known)].join(':');
}
