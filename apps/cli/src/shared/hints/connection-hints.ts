/** Explains a failed connection, a rejected request, or a timeout without a quorum. */
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { EMPTY_BYTES, Status } from '@conclave/base';
import { EtcdError, MaintenanceService } from '@conclave/wire';
import { type CallFailure, recentFailures } from './failure-log.js';

/** The texts of OpenSSL and of Go's x509 package for a chain that ends in no trusted CA. */
const UNKNOWN_CA =
  /self.signed certificate|unable to (verify the first|get (local )?issuer) certificate|unknown authority/;
/** The TLS alerts with which servers reject a missing or untrusted client certificate. */
const CLIENT_CERTIFICATE_REJECTED =
  /tls: (certificate required|bad certificate|unknown ca|handshake failure)/;

const NO_QUORUM =
  'the endpoint has no leader, so the cluster has lost quorum or the endpoint is cut off from it. ' +
  'Run `conclavectl doctor` to see which members are down.';

/** Servers send etcd's exact texts, which name neither the cause nor the remedy. */
const LIMIT_HINTS: ReadonlyMap<string, string> = new Map([
  [
    EtcdError.NO_SPACE,
    "the database or a member's memory is full, or the NOSPACE alarm is still active. " +
      'Run `conclavectl doctor` to see what to free.',
  ],
  [
    EtcdError.REQUEST_TOO_LARGE,
    "the request exceeds the server's --max-request-bytes or, if its log reports that, its free memory.",
  ],
  [
    EtcdError.TOO_MANY_OPERATIONS,
    "the transaction exceeds the server's --max-txn-ops or, if its log reports that, its free memory.",
  ],
]);

/** Returns the distinct hints for the calls that have failed in this process, which runs `command`. */
export async function connectionHints(command = ''): Promise<readonly string[]> {
  const hints = await Promise.all(recentFailures().map(hintFor));
  const distinct = [...new Set(hints.filter((hint) => hint !== null))];
  return command === 'doctor' ? distinct.filter((hint) => hint !== NO_QUORUM) : distinct;
}

export async function hintFor(failure: CallFailure): Promise<string | null> {
  const { url, code, message, isFromServer, flagPrefix = '', hasClientCertificate } = failure;
  const flag = (name: string): string => `--${flagPrefix}${name}`;
  if (message === EtcdError.USER_EMPTY)
    return `authentication is enabled. Pass ${flag('user')} NAME[:PASSWORD].`;
  const limitHint = LIMIT_HINTS.get(message);
  if (limitHint !== undefined) return limitHint;
  if (await lacksLeader(failure)) return NO_QUORUM;
  if (isFromServer || code !== Status.UNAVAILABLE) return null;
  if (UNKNOWN_CA.test(message)) {
    if (failure.isCaProven)
      return `other endpoints passed verification, so check the certificate of ${url}.`;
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

/** After a timeout, checks whether the endpoint has a leader. The check needs no credentials. */
async function lacksLeader({ code, message, reconnect }: CallFailure): Promise<boolean> {
  if (message === EtcdError.NO_LEADER) return true;
  const isTimeout = code === Status.DEADLINE_EXCEEDED || message.startsWith(EtcdError.TIMEOUT);
  if (!isTimeout || reconnect === undefined) return false;
  const channel = reconnect();
  const options = { metadata: new Map([['hasleader', 'true']]), timeoutMs: PROBE_TIMEOUT_MS };
  try {
    const { path, response } = MaintenanceService.status;
    const status = response.decode(await channel.unary(path, EMPTY_BYTES, options));
    return status.leader === 0n;
  } catch (error) {
    return (error as Error).message === EtcdError.NO_LEADER;
  } finally {
    channel.close();
  }
}

// Finds out how a port responds to an anonymous HTTP or HTTPS request. Probes send no credentials.

/** `inconclusive` covers a timeout, a refused connection and the wrong protocol. */
export type ProbeResult = 'served' | 'client-certificate-required' | 'inconclusive';

const PROBE_TIMEOUT_MS = 1_000;

/** Connects to the host and port of `url`, with or without TLS regardless of the URL's scheme. */
export function probe(url: string, useTls: boolean): Promise<ProbeResult> {
  const target = new URL(url);
  const host = target.hostname.replace(/^\[|\]$/g, '');
  const port = Number(target.port || (target.protocol === 'https:' ? 443 : 80));
  // The server's certificate is irrelevant: the response is used only to choose a hint.
  const socket = useTls
    ? connectTls({ host, port, rejectUnauthorized: false })
    : connect({ host, port });
  socket.write(`GET /version HTTP/1.1\r\nHost: ${target.host}\r\nConnection: close\r\n\r\n`);
  return new Promise((resolve) => {
    const finish = (result: ProbeResult): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    const timer = setTimeout(finish, PROBE_TIMEOUT_MS, 'inconclusive');
    // In TLS 1.3 the server rejects a client after the handshake, and a reset can overtake its alert.
    let resultOnClose: ProbeResult = 'inconclusive';
    socket.on('secureConnect', () => (resultOnClose = 'client-certificate-required'));
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (code.includes('_ALERT_')) resultOnClose = 'client-certificate-required';
    });
    socket.on('close', () => finish(resultOnClose));
    socket.once('data', (data: Buffer) => {
      // A TLS server may respond to a plain request with status 400.
      const isServed = useTls || /^HTTP\/1\.[01] 200/.test(data.toString('latin1'));
      finish(isServed ? 'served' : 'inconclusive');
    });
  });
}
