/** Authentication and TLS settings for the NATS connection. */
import { isIP } from 'node:net';
import { type PeerCertificate, checkServerIdentity } from 'node:tls';
import {
  type Auth,
  type Authenticator,
  type NodeConnectionOptions,
  credsAuthenticator,
} from '@nats-io/transport-node';
import { encodeUtf8, secretFileError, secretText } from '@conclave/base';
import { defaultCertificates, readPemFile, readSettingFile } from '@conclave/sockets';
import type { FeedOptions } from './options.js';

/** Throws if a file cannot be read. */
export function accessOptions(options: FeedOptions, handshakeFirst = false): NodeConnectionOptions {
  const auth = authenticator(options);
  const isSecure =
    handshakeFirst ||
    options.caFile !== '' ||
    options.certFile !== '' ||
    options.servers.some((server) => server.startsWith('tls://'));
  return {
    servers: [...options.servers],
    ...(auth === null ? {} : { authenticator: auth }),
    ...(isSecure
      ? { tls: { ...tlsOptions(options), ...(handshakeFirst && { handshakeFirst }) } }
      : {}),
  };
}

/** Reports whether the token file has the token that docker-compose.yml uses by default. */
export function hasDefaultToken({ tokenFile }: FeedOptions): boolean {
  try {
    return tokenFile !== '' && readSecret(tokenFile).trim() === 'change-me';
  } catch {
    // The next connection attempt reports the error.
    return false;
  }
}

/** Files are read on each connection, so rotated secrets take effect. */
function authenticator(options: FeedOptions): Authenticator | null {
  if (options.credsFile !== '') {
    return credsAuthenticator(() => encodeUtf8(`${readSecret(options.credsFile)}\n`));
  }
  if (options.tokenFile === '') return null;
  return () => parseSecret(readSecret(options.tokenFile).trim());
}

/**
 * Text with a colon is sent both as a token and as `user:password`. The server uses the one that it
 * requires.
 */
export function parseSecret(text: string): Auth {
  const colon = text.indexOf(':');
  if (colon < 0) return { auth_token: text };
  return { auth_token: text, user: text.slice(0, colon), pass: text.slice(colon + 1) };
}

function readSecret(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readSettingFile(path);
  } catch (error) {
    throw new Error(`cannot read the file with the NATS credentials: ${secretFileError(error)}`);
  }
  const file = secretText(bytes);
  if (!file.ok) throw new Error(`${path}: ${file.reason}`);
  return file.text;
}

function tlsOptions({ caFile, certFile, keyFile, servers }: FeedOptions) {
  // The NATS client reads these files itself, and its errors do not name the cause.
  for (const file of [caFile, certFile]) if (file !== '') readPemFile(file, 'certificate');
  if (keyFile !== '') readPemFile(keyFile, 'key');
  const ca = caFile === '' ? defaultCertificates()?.join('') : undefined;
  return {
    ...(caFile === '' ? {} : { caFile }),
    ...(ca === undefined ? {} : { ca }),
    ...(certFile === '' ? {} : { certFile, keyFile }),
    checkServerIdentity: (name: string, certificate: PeerCertificate) =>
      verifyIdentity(name, certificate, addressesOf(servers)),
  };
}

/** Returns the hosts that are IP addresses. */
export function addressesOf(servers: readonly string[]): string[] {
  const hosts = servers.map((server) => {
    const authority = server.replace(/^\w+:\/\//, '');
    return authority.startsWith('[')
      ? authority.slice(1, authority.indexOf(']'))
      : authority.replace(/:\d+$/, '');
  });
  return hosts.filter((host) => isIP(host) !== 0);
}

/**
 * The NATS client passes no server name for an IP address, so Node.js verifies `localhost` instead.
 * In that case, accept a certificate for any of the configured addresses.
 */
export function verifyIdentity(
  name: string,
  certificate: PeerCertificate,
  addresses: readonly string[],
): Error | undefined {
  const error = checkServerIdentity(name, certificate);
  if (error === undefined || name !== 'localhost') return error;
  const fits = addresses.some((ip) => checkServerIdentity(ip, certificate) === undefined);
  return fits ? undefined : error;
}
