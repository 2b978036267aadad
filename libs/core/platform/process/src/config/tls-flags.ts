/**
 * The TLS flags of every server, with etcd's names, rules and error messages. The contents of the
 * files are validated by `Tls` in @conclave/sockets.
 */
import type { Probe, TlsFiles, TlsVersion } from '@conclave/base';
import { cipherSuitesError, cipherWarnings } from '@conclave/sockets';
import type { ConfigProblems } from './config-result.js';
import { type FlagReader, type FlagsOf, NOT_PROTECTIVE, coveredBy } from '../flags/flag-table.js';
import type { Flag } from '../flags/flag-values.js';

export const HAS_CERTIFICATE = coveredBy('cert-file', 'auto-tls');
export const HAS_PEER_CERTIFICATE = coveredBy('peer-cert-file', 'peer-auto-tls');

/** For https client listeners. */
export const CLIENT_TLS_FLAGS = [
  [
    'cert-file',
    'string',
    '',
    'Path to the PEM certificate chain for https client listeners.',
    HAS_CERTIFICATE,
  ],
  ['key-file', 'string', '', 'Path to the PEM private key for --cert-file.', HAS_CERTIFICATE],
  [
    'trusted-ca-file',
    'string',
    '',
    'Path to the PEM CA bundle used to verify clients. If set, TLS clients must present a ' +
      'certificate signed by one of these CAs.',
  ],
  [
    'client-cert-auth',
    'bool',
    false,
    'Use the common name (CN) of a client certificate as the user name. Requires --trusted-ca-file.',
    coveredBy('trusted-ca-file'),
  ],
  [
    'client-crl-file',
    'string',
    '',
    'Path to the certificate revocation list (PEM or DER) for client certificates.',
  ],
  [
    'client-cert-allowed-hostname',
    'list',
    '',
    'Comma-separated host names. A client certificate must be valid for one of them.',
  ],
] as const;

/** For links between members and gateways. */
export const LINK_TLS_FLAGS = [
  [
    'peer-cert-file',
    'string',
    '',
    'Path to the PEM certificate chain presented to peers.',
    HAS_PEER_CERTIFICATE,
  ],
  [
    'peer-key-file',
    'string',
    '',
    'Path to the PEM private key for --peer-cert-file.',
    HAS_PEER_CERTIFICATE,
  ],
  ['peer-trusted-ca-file', 'string', '', 'Path to the PEM CA bundle used to verify peers.'],
] as const;

/** The peer flags that only members have. */
export const PEER_TLS_FLAGS = [
  [
    'peer-client-cert-file',
    'string',
    '',
    'Path to a separate PEM certificate for outgoing peer connections. Defaults to ' +
      '--peer-cert-file.',
    NOT_PROTECTIVE,
  ],
  [
    'peer-client-key-file',
    'string',
    '',
    'Path to the PEM private key for --peer-client-cert-file.',
    NOT_PROTECTIVE,
  ],
  [
    'peer-client-cert-auth',
    'bool',
    false,
    'Require certificates from members and gateways that connect to the peer port.',
    coveredBy('peer-trusted-ca-file'),
  ],
  [
    'peer-crl-file',
    'string',
    '',
    'Path to the certificate revocation list (PEM or DER) for peer certificates.',
  ],
  [
    'peer-cert-allowed-cn',
    'list',
    '',
    'Comma-separated common names (CN). A peer certificate must have one of them.',
  ],
  [
    'peer-cert-allowed-hostname',
    'list',
    '',
    'Comma-separated host names. A peer certificate must be valid for one of them.',
  ],
] as const;

/** For all TLS connections. */
export const CIPHER_FLAGS = [
  [
    'cipher-suites',
    'list',
    '',
    'Comma-separated TLS 1.2 cipher suites, named as in Go. Defaults to a set of secure suites.',
  ],
  ['tls-min-version', 'string', 'TLS1.2', 'Minimum TLS version: TLS1.2 or TLS1.3.'],
  [
    'tls-max-version',
    'string',
    '',
    'Maximum TLS version: TLS1.2 or TLS1.3. Defaults to the latest version.',
    NOT_PROTECTIVE,
  ],
] as const;

const VERSIONS: readonly string[] = ['TLS1.2', 'TLS1.3'] satisfies TlsVersion[];

/** A program need not define all of these. See `FlagReader`. */
type TlsFlag =
  | FlagsOf<
      typeof CLIENT_TLS_FLAGS | typeof LINK_TLS_FLAGS | typeof PEER_TLS_FLAGS | typeof CIPHER_FLAGS
    >
  | Flag<'client-cert-file' | 'client-key-file', 'string'>
  | Flag<'auto-tls' | 'peer-auto-tls', 'bool'>
  | Flag<`listen-${'client' | 'client-http' | 'metrics' | 'peer'}-urls`, 'urls'>;

type Pair = Pick<TlsFiles, 'certFile' | 'keyFile'>;

/** Reads the client TLS flags, and validates them together with the ciphers and the listen URLs. */
export function readClientTls(
  flags: FlagReader,
  problems: ConfigProblems,
  defaultPair: Pair | null = null,
): TlsFiles | null {
  const read = flags as FlagReader<TlsFlag>;
  checkCiphers(read, problems);
  const files = readTlsFiles(read, '', problems.errors, defaultPair);
  checkListeners(flags, files, 'client', problems);
  return files;
}

/**
 * Reads the flags that start with `prefix`. Returns null if no file is set. `defaultPair` is used
 * if no certificate is set.
 */
export function readTlsFiles(
  flags: FlagReader,
  prefix: '' | 'peer-',
  errors: string[],
  defaultPair: Pair | null = null,
): TlsFiles | null {
  const read = flags as FlagReader<TlsFlag>;
  const given = {
    certFile: read.text(`${prefix}cert-file`),
    keyFile: read.text(`${prefix}key-file`),
  };
  const files: TlsFiles = Object.freeze({
    ...(given.certFile === '' && given.keyFile === '' ? (defaultPair ?? given) : given),
    clientCertFile: read.text(`${prefix}client-cert-file`),
    clientKeyFile: read.text(`${prefix}client-key-file`),
    trustedCaFile: read.text(`${prefix}trusted-ca-file`),
    crlFile: read.text(prefix === '' ? 'client-crl-file' : 'peer-crl-file'),
    clientCertAuth: read.bool(`${prefix}client-cert-auth`),
    allowedCommonNames: prefix === '' ? [] : read.list('peer-cert-allowed-cn'),
    allowedHostnames: read.list(`${prefix === '' ? 'client' : 'peer'}-cert-allowed-hostname`),
    cipherSuites: read.list('cipher-suites'),
    minVersion: read.text('tls-min-version') as TlsVersion,
    maxVersion: read.text('tls-max-version') as TlsVersion | '',
  });
  const { certFile, keyFile, trustedCaFile, clientCertFile, clientKeyFile } = files;
  if ((certFile === '') !== (keyFile === '')) {
    errors.push(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  if ((clientCertFile === '') !== (clientKeyFile === '')) {
    const pair = `key: ${clientKeyFile}, cert: ${clientCertFile}`;
    errors.push(`ClientKeyFile and ClientCertFile must both be present or both absent: ${pair}`);
  }
  const { allowedCommonNames, allowedHostnames } = files;
  if (allowedCommonNames.length > 0 && allowedHostnames.length > 0) {
    const names = `cn=${allowedCommonNames.join()}, hostname=${allowedHostnames.join()}`;
    errors.push(`AllowedCN and AllowedHostname are mutually exclusive (${names})`);
  }
  const isUnset = defaultPair === null && certFile === '' && keyFile === '' && trustedCaFile === '';
  return isUnset ? null : files;
}

/** Validates the TLS versions and cipher suites. */
function checkCiphers(read: FlagReader<TlsFlag>, { errors, warnings }: ConfigProblems): void {
  const min = read.text('tls-min-version') || 'TLS1.2';
  const max = read.text('tls-max-version');
  for (const version of [min, max]) {
    if (version !== '' && !VERSIONS.includes(version)) {
      const known = 'must be one of: TLS1.2, TLS1.3';
      errors.push(`unexpected TLS version ${JSON.stringify(version)} (${known})`);
    }
  }
  if (max !== '' && min > max) {
    errors.push(`min version (${min}) is greater than max version (${max})`);
  }
  const suites = read.list('cipher-suites');
  const error = cipherSuitesError(suites);
  if (error !== null) errors.push(error);
  else warnings.push(...cipherWarnings(suites));
  if (min === 'TLS1.3' && suites.length > 0) {
    errors.push('cipher suites cannot be configured when only TLS1.3 is enabled');
  }
}

function isSecure(url: string): boolean {
  return /^(https|unixs):/i.test(url);
}

function isLocal(url: string): boolean {
  return /^(unix|\w+:\/\/(127\.|localhost:|\[::1\]))/.test(url);
}

/** Sets the gauges from which `conclavectl` learns how the listeners of one kind are secured. */
export function reportTlsSettings(
  probe: Probe,
  port: 'clients' | 'peers',
  urls: readonly string[],
  files: TlsFiles | null,
): void {
  const remote = urls.filter((url) => !isLocal(url));
  const hasBothSchemes = remote.some(
    (url) => url.startsWith('http:') && urls.includes(url.replace('http:', 'https:')),
  );
  probe.gauge('conclave_tls_accepts_plaintext', Number(hasBothSchemes), { port });
  probe.gauge('conclave_tls_client_cert_auth', Number(files?.clientCertAuth === true), { port });
}

/** The flags of each kind of listener. `restrictions` apply only to a certificate that was requested. */
const LISTENER_FLAGS = {
  client: {
    certificate: ['cert-file', 'auto-tls'],
    ca: 'trusted-ca-file',
    auth: 'client-cert-auth',
    restrictions: ['client-crl-file', 'client-cert-allowed-hostname'],
  },
  peer: {
    certificate: ['peer-cert-file', 'peer-auto-tls'],
    ca: 'peer-trusted-ca-file',
    auth: 'peer-client-cert-auth',
    restrictions: ['peer-crl-file', 'peer-cert-allowed-cn', 'peer-cert-allowed-hostname'],
  },
} as const;

/**
 * Rejects a TLS listener without a certificate, and TLS flags that no listener applies. A plaintext listener
 * beside a TLS listener only causes a warning, because the operator has listed both.
 */
export function checkListeners(
  flags: FlagReader,
  files: TlsFiles | null,
  kind: 'client' | 'peer',
  { errors, warnings }: ConfigProblems,
): void {
  const read = flags as FlagReader<TlsFlag>;
  const urls = read.urls(`listen-${kind}-urls`);
  if (kind === 'client') urls.push(...read.urls('listen-client-http-urls'));
  const metrics = kind === 'client' ? read.urls('listen-metrics-urls').filter(isSecure) : [];
  errors.push(...unappliedTlsErrors(read, kind, urls, metrics.length > 0));
  const { certFile, clientCertAuth } = files ?? { certFile: '', clientCertAuth: false };
  const pair = kind === 'client' ? '--cert-file, --key-file' : '--peer-cert-file, --peer-key-file';
  for (const url of [...urls, ...metrics]) {
    if (isSecure(url)) {
      if (certFile !== '') continue;
      errors.push(
        `TLS key/cert (${pair}) must be provided for ${kind} url ${url} with HTTPS scheme`,
      );
      continue;
    }
    const reason = 'scheme is http or unix while';
    if (certFile !== '') {
      const text = `${reason} key and cert files are present; ignoring key and cert files`;
      warnings.push(`${text} (${kind} url ${url})`);
    }
    if (clientCertAuth) {
      const flag = `--${LISTENER_FLAGS[kind].auth}`;
      const text = `${reason} ${flag} is enabled; ignoring client cert auth for this URL`;
      warnings.push(`${text} (${kind} url ${url})`);
    }
  }
}

function unappliedTlsErrors(
  read: FlagReader<TlsFlag>,
  kind: 'client' | 'peer',
  urls: readonly string[],
  hasTlsMetrics: boolean,
): string[] {
  const { certificate, ca, auth, restrictions } = LISTENER_FLAGS[kind];
  const given = (...names: readonly TlsFlag['name'][]): string[] =>
    names.filter((name) => !/^(false)?$/.test(read.text(name))).map((name) => `--${name}`);
  if (!urls.some(isSecure)) {
    // Traffic that stays on the host loses nothing without encryption.
    const needsEncryption = !hasTlsMetrics && !urls.every(isLocal);
    const unused = given(...(needsEncryption ? certificate : []), ca, auth, ...restrictions);
    if (unused.length === 0 || urls.length === 0) return [];
    return [
      `--listen-${kind}-urls has no https URL, so every ${kind} would connect without TLS despite ` +
        `${unused.join(', ')}; add an https URL, which may have the port of an http URL while the ` +
        `${kind}s move to it, or remove the ${kind} TLS settings`,
    ];
  }
  const unverified = given(auth, ...restrictions);
  if (given(ca).length > 0 || unverified.length === 0) return [];
  const admitted = read.bool(auth)
    ? 'with a certificate of any public CA'
    : 'without a certificate';
  return [
    `without --${ca}, a ${kind} could connect ${admitted} despite ${unverified.join(', ')}; ` +
      `set --${ca} to the certificate of the CA that issues your ${kind} certificates`,
  ];
}
