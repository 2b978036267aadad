/** TLS of a member: for its clients, and for its peers and gateways. */
import type { Probe } from '@conclave/base';
import { AddressRule, parseDialUrl, Tls } from '@conclave/sockets';
import type { TlsConfig } from './config/tls-config.js';

/** Throws a `TlsError` that names the file when one cannot be used. */
export function clientTls(config: TlsConfig, probe: Probe): Tls | null {
  return config.clientTls ? new Tls(config.clientTls, { probe, label: 'clients' }) : null;
}

export function peerTls(config: TlsConfig, probe: Probe): Tls | null {
  const { peerTls: files, peerTlsAnyServer: anyServer } = config;
  return files ? new Tls(files, { probe, anyServer, label: 'peers' }) : null;
}

/** `peerUrls`: of all members, as the cluster has them now. */
export function peerAddressRule(
  config: TlsConfig,
  peerUrls: () => readonly string[],
): AddressRule | null {
  if (config.peerSkipClientSan) return null;
  return new AddressRule(() => peerUrls().flatMap(hostOf));
}

function hostOf(url: string): string[] {
  const to = parseDialUrl(url);
  return to.ok && to.tlsHost !== null ? [to.tlsHost] : [];
}
