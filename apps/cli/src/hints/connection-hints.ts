/** Suggests the flag or URL that fixes a failed connection or a rejected anonymous request. */
import { Status } from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import { type CallFailure, recentFailures } from './failure-log.js';
import { probe } from './scheme-probe.js';

/** The texts of OpenSSL and of Go's x509 package for a chain that ends in no trusted CA. */
const UNKNOWN_CA =
  /self.signed certificate|unable to (verify the first|get (local )?issuer) certificate|unknown authority/;
/** The TLS alerts with which servers reject a missing or untrusted client certificate. */
const CLIENT_CERTIFICATE_REJECTED =
  /tls: (certificate required|bad certificate|unknown ca|handshake failure)/;

/** Returns the hints for the calls that have failed in this process, without duplicates. */
export async function connectionHints(): Promise<readonly string[]> {
  const hints = await Promise.all(recentFailures().map(hintFor));
  return [...new Set(hints.filter((hint) => hint !== null))];
}

export async function hintFor(failure: CallFailure): Promise<string | null> {
  const { url, code, message, isFromServer, flagPrefix = '', hasClientCertificate } = failure;
  const flag = (name: string): string => `--${flagPrefix}${name}`;
  if (message === EtcdError.USER_EMPTY)
    return `authentication is enabled. Pass ${flag('user')} NAME[:PASSWORD].`;
  if (isFromServer || code !== Status.UNAVAILABLE) return null;
  if (UNKNOWN_CA.test(message)) {
    return `pass the CA certificate that signed the server's certificate with ${flag('cacert')} FILE.`;
  }
  const certificateHint =
    'the server requires a client certificate from a CA that it trusts. ' +
    `Pass ${flag('cert')} FILE and ${flag('key')} FILE.`;
  if (CLIENT_CERTIFICATE_REJECTED.test(message)) return certificateHint;
  // Often the server just closes the connection, so the error does not show the cause. Both schemes
  // are probed because a port can serve both.
  const [plain, tls] = await Promise.all([probe(url, false), probe(url, true)]);
  const address = url.replace(/^https?:\/\//, '');
  if (url.startsWith('http:')) {
    if (plain === 'served' || tls === 'inconclusive') return null;
    return `this endpoint requires TLS. Use https://${address}, with ${flag('cacert')} FILE for a private CA.`;
  }
  if (plain === 'served' && tls === 'inconclusive') {
    return `this endpoint does not use TLS. Use http://${address}.`;
  }
  return tls === 'client-certificate-required' && !hasClientCertificate ? certificateHint : null;
}
