/** Finds out how a port responds to an anonymous HTTP or HTTPS request. Probes send no credentials. */
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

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
