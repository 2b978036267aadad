/** The HTTP and TCP checks of `register`. Each check uses a new connection, as a new client would. */
import { once } from 'node:events';
import { type IncomingMessage, get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { connect } from 'node:net';
import { finished } from 'node:stream/promises';
import { createSecureContext } from 'node:tls';
import { defaultCertificates } from '@conclave/sockets';
import { UsageError } from '../../shared/subcommand/errors.js';

/** Rejects with the reason if the service is unhealthy. */
export type HealthCheck = (signal: AbortSignal) => Promise<void>;

export function httpCheck(text: string): HealthCheck {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || !['http:', 'https:'].includes(url.protocol)) {
    throw new UsageError(`--http must be an http:// or https:// URL, got "${text}"`);
  }
  const isSecure = url.protocol === 'https:';
  const tls = isSecure ? { secureContext: createSecureContext({ ca: defaultCertificates() }) } : {};
  return async (signal) => {
    const request = (isSecure ? getHttps : getHttp)(url, { agent: false, ...tls });
    // The connection can also fail after the headers have arrived.
    request.on('error', () => {});
    try {
      const [response] = (await once(request, 'response', { signal })) as [IncomingMessage];
      const { statusCode = 0 } = response;
      if (statusCode < 200 || statusCode > 299) throw new Error(`HTTP status ${statusCode}`);
      await finished(response.resume(), { signal });
    } finally {
      request.destroy();
    }
  };
}

export function tcpCheck(text: string): HealthCheck {
  const [, ipv6, name, digits] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d+)$/i.exec(text) ?? [];
  const port = Number(digits);
  if (!(port >= 1 && port <= 65_535)) {
    throw new UsageError(`--tcp must be HOST:PORT with a port from 1 to 65535, got "${text}"`);
  }
  return async (signal) => {
    const socket = connect(port, ipv6 ?? name);
    try {
      await once(socket, 'connect', { signal });
    } finally {
      socket.on('error', () => {}).destroy();
    }
  };
}
