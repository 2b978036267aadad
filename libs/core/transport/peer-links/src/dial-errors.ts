/** Explains why a connection attempt has failed. */
import type { IncomingMessage } from 'node:http';

/** A member sets this header on the plain HTTP responses of its peer port. etcd does not. */
const MEMBER_HEADER = 'x-conclave-feature';
const PASS_UPGRADES = 'forward WebSocket upgrades (the Upgrade and Connection headers), or TCP';
const PROXY_ADVICE = `a proxy in front of the member must ${PASS_UPGRADES}`;

/** Describes a response to the upgrade request other than a WebSocket. */
export function refusalText({ statusCode = 0, headers }: IncomingMessage, body: string): string {
  const text = `unexpected HTTP status ${statusCode}`;
  if (statusCode === 404 && MEMBER_HEADER in headers) {
    return `a proxy removed the WebSocket upgrade from the request; configure it to ${PASS_UPGRADES}`;
  }
  // The body of these responses explains a wrong scheme or a rejected certificate.
  if ((statusCode === 400 || statusCode === 403) && body !== '' && !body.startsWith('<')) {
    return body;
  }
  // A member that is starting or stopping returns 503, and a proxy then returns 502 or 504.
  if (statusCode >= 500 && statusCode !== 501) return text;
  return `${text}; check that the URL is the peer URL of a member (usually port 2380); ${PROXY_ADVICE}`;
}

export function adviceFor({ message }: Error): string {
  if (message.includes('signed by unknown authority')) {
    return ' (set --peer-trusted-ca-file to the CA that signed the certificate of that member)';
  }
  if (/Invalid (Upgrade|Sec-WebSocket-Accept) header/.test(message)) return ` (${PROXY_ADVICE})`;
  // A server that rejects a client certificate only closes the connection.
  return /socket hang up|ECONNRESET/.test(message)
    ? ' (see the log of the remote member for the reason)'
    : '';
}
