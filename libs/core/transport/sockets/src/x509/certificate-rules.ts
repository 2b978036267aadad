/** Matches the names in a verified certificate against a host or against the allowed names. */
import { isIP } from 'node:net';

import type { TlsFiles } from '@conclave/base';

import { formatIp } from './name-constraints.js';
import { AccessError, CertificateError } from './verify-chain.js';
import type { Certificate } from './certificate.js';

export type NameRules = Pick<TlsFiles, 'allowedCommonNames' | 'allowedHostnames'>;

const HOSTNAME = /^\w[\w-]*(\.\w[\w-]*)*$/;

/**
 * Go's `VerifyHostname`: the common name never counts, and a wildcard stands for the whole first
 * label. `host` is a DNS name or an IP address.
 */
export function matchesHost({ altNames }: Certificate, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0 && !address.includes('%')) {
    return altNames.ips.some((ip) => canonicalIp(formatIp(ip)) === canonicalIp(address));
  }
  const exact = host.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const name = exact.replace(/\.$/, '');
  return altNames.dns.some((each) => {
    const pattern = each.toLowerCase();
    if (!HOSTNAME.test(name) || !HOSTNAME.test(pattern.replace(/^\*\./, ''))) {
      return name !== '' && pattern === exact;
    }
    return pattern === name || pattern === name.replace(/^[^.]+/, '*');
  });
}

/** An IPv4 address and its IPv4-mapped IPv6 form have the same result. */
function canonicalIp(address: string): string {
  return new URL(`http://[${isIP(address) === 4 ? '::ffff:' : ''}${address}]`).hostname;
}

/** Throws a `CertificateError` unless the certificate is valid for `host`. */
export function checkHost(certificate: Certificate, host: string): void {
  if (matchesHost(certificate, host)) return;
  const { dns, ips } = certificate.altNames;
  const names = [
    ...dns.map((name) => `DNS:${JSON.stringify(name).slice(1, -1)}`),
    ...ips.map((ip) => `IP Address:${formatIp(ip)}`),
  ];
  const text = `x509: certificate is valid for ${names.join(', ') || 'no host'}, not ${host}`;
  throw new CertificateError('ERR_TLS_CERT_ALTNAME_INVALID', text);
}

/** Throws an `AccessError` unless the certificate has one of the allowed names, if any are set. */
export function checkAllowedNames(certificate: Certificate, rules: NameRules): void {
  const { allowedCommonNames, allowedHostnames } = rules;
  const failed = (reason: string): AccessError =>
    new AccessError('CERT_REJECTED', `client certificate authentication failed: ${reason}`);
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(certificate.commonName)) {
    throw failed(`CommonName ${JSON.stringify(certificate.commonName)} is not allowed`);
  }
  if (
    allowedHostnames.length > 0 &&
    !allowedHostnames.some((host) => matchesHost(certificate, host))
  ) {
    throw failed('the certificate does not match any allowed host name');
  }
}
