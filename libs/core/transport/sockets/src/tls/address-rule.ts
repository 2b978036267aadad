/**
 * Checks that a peer's certificate is valid for the address that the peer connects from, as etcd does.
 *
 * The address must be in the certificate, or a DNS name in the certificate must resolve to it, or
 * its reverse DNS name must match the certificate. Unlike in etcd, a wildcard also matches if it
 * covers the host of a member's peer URL and that host resolves to the address.
 */
import { lookup, lookupService, Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';

import { matchesHost } from '../x509/certificate-rules.js';
import { formatIp } from '../x509/name-constraints.js';
import type { Certificate } from '../x509/certificate.js';

/** The limit on forward lookups for one certificate. */
const NAMES_MAX = 32;
const PTR_QUERY = { timeout: 2_000, tries: 2 };

/** Resolves a name to its addresses, or an address to its names. */
export type LookUp = (nameOrAddress: string) => Promise<readonly string[]>;

export class AddressRule {
  readonly #knownHosts: () => readonly string[];
  readonly #forward: LookUp;
  readonly #reverse: readonly LookUp[];

  /** `knownHosts` returns the hosts of the members' peer URLs. `reverse` is tried in order. */
  constructor(
    knownHosts: () => readonly string[],
    forward: LookUp = addressesOf,
    reverse: readonly LookUp[] = [systemNameOf, ptrRecordsOf],
  ) {
    this.#knownHosts = knownHosts;
    this.#forward = forward;
    this.#reverse = reverse;
  }

  /** Calls `done` with the reason for rejecting the peer, or with null. */
  check(
    certificate: Certificate,
    remoteAddress: string,
    done: (reason: string | null) => void,
  ): void {
    const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
    const { dns, ips } = certificate.altNames;
    // A Unix socket has no address, and etcd does not check a certificate without names.
    if (address === '' || dns.length + ips.length === 0) return done(null);
    if (matchesHost(certificate, address)) return done(null);
    const names = JSON.stringify([...ips.map(formatIp), ...dns]);
    const reason = `tls: ${JSON.stringify(address)} does not match any of the certificate's names ${names}`;
    if (dns.length === 0) return done(reason);
    this.#matchesByDns(certificate, address).then(
      (matches) => done(matches ? null : reason),
      (error: Error) => done(error.message),
    );
  }

  async #matchesByDns(certificate: Certificate, address: string): Promise<boolean> {
    const { dns } = certificate.altNames;
    const exact = dns.filter((name) => !name.includes('*'));
    const known = dns.length === exact.length ? [] : this.#knownHosts();
    const covered = known.filter((host) => isIP(host) === 0 && matchesHost(certificate, host));
    const hosts = [...new Set([...exact, ...covered])].slice(0, NAMES_MAX);
    const found = await Promise.all(hosts.map((host) => this.#forward(host).catch(() => [])));
    if (found.flat().includes(address)) return true;

    // In this check, etcd lets a wildcard stand for any number of labels.
    const isCovered = (name: string): boolean =>
      dns.some((each) => (each.startsWith('*.') ? name.endsWith(each.slice(1)) : name === each));
    for (const reverse of this.#reverse) {
      const names = await reverse(address).catch(() => []);
      if (names.some((name) => isCovered(name.replace(/\.$/, '')))) return true;
    }
    return false;
  }
}

async function addressesOf(name: string): Promise<readonly string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}

/** The system resolver reads the hosts file, but returns only the first name. */
async function systemNameOf(address: string): Promise<readonly string[]> {
  return [(await lookupService(address, 0)).hostname];
}

/** A Kubernetes pod has one PTR record for each service that selects it. */
function ptrRecordsOf(address: string): Promise<readonly string[]> {
  return new Resolver(PTR_QUERY).reverse(address);
}
