/** How the feed proves who it is to NATS, and how it knows that it speaks with NATS. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { type PeerCertificate, checkServerIdentity } from 'node:tls';
import {
  type Auth,
  type Authenticator,
  type NodeConnectionOptions,
  credsAuthenticator,
} from '@nats-io/transport-node';
import { encodeUtf8, fileText } from '@conclave/base';
import type { FeedOptions } from './options.js';

/** Servers, secrets and certificates. Throws when a file cannot be read. */
export function accessOptions(options: FeedOptions): NodeConnectionOptions {
  const auth = authenticator(options);
  const isSecure =
    options.caFile !== '' ||
    options.certFile !== '' ||
    options.servers.some((server) => server.startsWith('tls://'));
  return {
    servers: [...options.servers],
    ...(auth === null ? {} : { authenticator: auth }),
    ...(isSecure ? { tls: tlsOptions(options) } : {}),
  };
}

/** Files are read at every connection, so a secret that was changed is found. */
function authenticator(options: FeedOptions): Authenticator | null {
  if (options.credsFile !== '') {
    return credsAuthenticator(() => encodeUtf8(readSecret(options.credsFile)));
  }
  if (options.tokenFile === '') return null;
  return () => parseSecret(readSecret(options.tokenFile).trim());
}

/** With a colon it may be either a token or user and password: the server looks at what it asks for. */
export function parseSecret(text: string): Auth {
  const colon = text.indexOf(':');
  if (colon < 0) return { auth_token: text };
  return { auth_token: text, user: text.slice(0, colon), pass: text.slice(colon + 1) };
}

/** As an editor or Windows saved it. */
function readSecret(path: string): string {
  const file = fileText(readFileSync(path));
  if (!file.ok) throw new Error(`${path}: ${file.reason}`);
  return file.text;
}

function tlsOptions({ caFile, certFile, keyFile, servers }: FeedOptions) {
  return {
    ...(caFile === '' ? {} : { caFile }),
    ...(certFile === '' ? {} : { certFile, keyFile }),
    checkServerIdentity: (name: string, certificate: PeerCertificate) =>
      verifyIdentity(name, certificate, addressesOf(servers)),
  };
}

/** The servers that were given as addresses, not by name. */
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
 * For a server given as an address Node asks for `localhost`, since the client tells it no name: then
 * the certificate must be for one of the addresses given.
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
