/**
 * The TLS flags of every server, with etcd's names, rules and error messages. The contents of the
 * files are validated by `Tls` in @conclave/sockets.
 */
import type { Probe, TlsFiles, TlsVersion } from '@conclave/base';
import { cipherSuitesError, cipherWarnings } from '@conclave/sockets';
import type { ConfigProblems } from './config-result.js';
import type { FlagReader, FlagsOf } from '../flags/flag-table.js';
import type { Flag } from '../flags/flag-values.js';

/** For https client listeners. */
export const CLIENT_TLS_FLAGS = [
  ['cert-file', 'string', '', 'Path to the PEM certificate chain for https client listeners.'],
  ['key-file', 'string', '', 'Path to the PEM private key for --cert-file.'],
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
    'Require client certificates, and use the common name (CN) as the user name.',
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
  ['peer-cert-file', 'string', '', 'Path to the PEM certificate chain presented to peers.'],
  ['peer-key-file', 'string', '', 'Path to the PEM private key for --peer-cert-file.'],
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
  ],
  [
    'peer-client-key-file',
    'string',
    '',
    'Path to the PEM private key for --peer-client-cert-file.',
  ],
  [
    'peer-client-cert-auth',
    'bool',
    false,
    'Require certificates from members and gateways that connect to the peer port.',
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
  ],
] as const;

const VERSIONS: readonly string[] = ['TLS1.2', 'TLS1.3'] satisfies TlsVersion[];

/** A program need not define all of these. See `FlagReader`. */
type TlsFlag =
  | FlagsOf<
      typeof CLIENT_TLS_FLAGS | typeof LINK_TLS_FLAGS | typeof PEER_TLS_FLAGS | typeof CIPHER_FLAGS
    >
  | Flag<'client-cert-file' | 'client-key-file', 'string'>
  | Flag<'listen-client-urls' | 'listen-client-http-urls' | 'listen-metrics-urls', 'urls'>;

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
  const http = read.urls('listen-client-http-urls');
  const metrics = read.urls('listen-metrics-urls').filter(isSecure);
  checkListeners(
    [...read.urls('listen-client-urls'), ...http, ...metrics],
    files,
    'client',
    problems,
  );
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

/** Sets the gauges from which `conclavectl` learns how the listeners of one kind are secured. */
export function reportTlsSettings(
  probe: Probe,
  port: 'clients' | 'peers',
  urls: readonly string[],
  files: TlsFiles | null,
): void {
  const remote = urls.filter((url) => !/^\w+:\/\/(127\.|localhost:|\[::1\])/.test(url));
  const hasBothSchemes = remote.some(
    (url) => url.startsWith('http:') && urls.includes(url.replace('http:', 'https:')),
  );
  probe.gauge('conclave_tls_accepts_plaintext', Number(hasBothSchemes), { port });
  probe.gauge('conclave_tls_client_cert_auth', Number(files?.clientCertAuth === true), { port });
  probe.gauge('conclave_tls_trusts_host_store', Number(trustsHostStore(urls, files)), { port });
}

/** Whether a listener on one of the URLs verifies certificates against the host's certificate store. */
function trustsHostStore(urls: readonly string[], files: TlsFiles | null): boolean {
  return (
    files !== null && files.clientCertAuth && files.trustedCaFile === '' && urls.some(isSecure)
  );
}

/**
 * A TLS listener without a certificate is an error. A plaintext listener that ignores TLS flags is
 * a warning.
 */
export function checkListeners(
  urls: readonly string[],
  files: TlsFiles | null,
  kind: 'client' | 'peer',
  problems: ConfigProblems,
): void {
  const { certFile, clientCertAuth } = files ?? { certFile: '', clientCertAuth: false };
  const flags = kind === 'client' ? '--cert-file, --key-file' : '--peer-cert-file, --peer-key-file';
  if (trustsHostStore(urls, files)) {
    const prefix = kind === 'client' ? '--' : '--peer-';
    const consequence = `any CA that the host trusts, including public ones, can issue ${kind} certificates`;
    problems.warnings.push(
      `${prefix}client-cert-auth without ${prefix}trusted-ca-file: ${consequence}`,
    );
  }
  for (const url of urls) {
    if (isSecure(url)) {
      if (certFile !== '') continue;
      problems.errors.push(
        `TLS key/cert (${flags}) must be provided for ${kind} url ${url} with HTTPS scheme`,
      );
      continue;
    }
    const reason = 'scheme is http or unix while';
    if (certFile !== '') {
      const text = `${reason} key and cert files are present; ignoring key and cert files`;
      problems.warnings.push(`${text} (${kind} url ${url})`);
    }
    if (clientCertAuth) {
      const flag = kind === 'client' ? '--client-cert-auth' : '--peer-client-cert-auth';
      const text = `${reason} ${flag} is enabled; ignoring client cert auth for this URL`;
      problems.warnings.push(`${text} (${kind} url ${url})`);
    }
  }
}
