/**
 * Checks that a peer's certificate is valid for the address that the peer connects from, as etcd does.
 *
 * The address must be in the certificate, or a DNS name in the certificate must resolve to it, or
 * its reverse DNS name must match the certificate. Unlike in etcd, a wildcard also matches if it
 * covers the host of a member's peer URL and that host resolves to the address.
 *
 * A certificate may have names that only an unresponsive DNS server could resolve, and a lookup holds
 * one of the few resolver threads until it times out. The likeliest name is therefore tried first, the
 * first match ends the check, and each name has at most one lookup in flight.
 */
import { lookup, lookupService, Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';

import { matchesHost } from '../x509/certificate-rules.js';
import { formatIp } from '../x509/name-constraints.js';
import type { Certificate } from '../x509/certificate.js';

/** A hostname that only marks peer certificates. It is never resolved. */
export const PEER_NAME = 'peer.conclave';

/** The limit on forward lookups for one certificate. */
const NAMES_MAX = 32;
const REMEMBERED_MAX = 1_024;
/** The time after which a lookup no longer delays the next one. */
const HEAD_START_MS = 100;
const PTR_QUERY = { timeout: 2_000, tries: 2 };

/** Resolves a name to its addresses, or an address to its names. */
export type LookUp = (nameOrAddress: string) => Promise<readonly string[]>;

export class AddressRule {
  readonly #knownHosts: () => readonly string[];
  readonly #forward: LookUp;
  readonly #reverse: readonly LookUp[];
  /** The last result for each name. It only orders the lookups, and never admits a peer. */
  readonly #remembered = new Map<string, readonly string[]>();

  /** `knownHosts` returns the hosts of the members' peer URLs. `reverse` is tried in order. */
  constructor(
    knownHosts: () => readonly string[],
    forward: LookUp = addressesOf,
    reverse: readonly LookUp[] = [systemNameOf, ptrRecordsOf],
  ) {
    this.#knownHosts = knownHosts;
    this.#forward = shared(async (name) => {
      const addresses = await forward(name).catch(() => []);
      this.#remember(name, addresses);
      return addresses;
    });
    this.#reverse = reverse.map((lookUp) => shared((address) => lookUp(address).catch(() => [])));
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
    const exact = dns.filter((name) => !name.includes('*') && name !== PEER_NAME);
    const known = this.#knownHosts().filter(
      (host) => isIP(host) === 0 && matchesHost(certificate, host),
    );
    const rank = (host: string): number => {
      const last = this.#remembered.get(host);
      // A name that has never been resolved may not exist, so it does not come before the others.
      return last?.includes(address) ? 0 : last?.length === 0 ? 2 : 1;
    };
    const hosts = [...new Set([...known, ...exact])].sort((a, b) => rank(a) - rank(b));
    // In this check, etcd lets a wildcard stand for any number of labels.
    const isCovered = (name: string): boolean =>
      dns.some((each) => (each.startsWith('*.') ? name.endsWith(each.slice(1)) : name === each));
    const forward = (host: string) => async () => {
      // If this lookup hangs, the next check tries the other names first.
      if (!this.#remembered.has(host)) this.#remember(host, []);
      return (await this.#forward(host)).includes(address);
    };
    const reverse = (lookUp: LookUp) => async () =>
      (await lookUp(address)).some((name) => isCovered(name.replace(/\.$/, '')));
    return anyPasses([...hosts.slice(0, NAMES_MAX).map(forward), ...this.#reverse.map(reverse)]);
  }

  #remember(name: string, addresses: readonly string[]): void {
    if (this.#remembered.size >= REMEMBERED_MAX) this.#remembered.clear();
    this.#remembered.set(name, addresses);
  }
}

/** Starts each test when the previous one has failed or used its head start, until one passes. */
function anyPasses(tests: readonly (() => Promise<boolean>)[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const queued = [...tests];
    let running = 0;
    let timer: NodeJS.Timeout | undefined;
    const advance = (): void => {
      clearTimeout(timer);
      const test = queued.shift();
      if (test === undefined) return void (running === 0 && resolve(false));
      running++;
      timer = setTimeout(advance, HEAD_START_MS).unref();
      test().then((hasPassed) => {
        running--;
        if (hasPassed) {
          queued.length = 0;
          resolve(true);
        }
        advance();
      }, reject);
    };
    advance();
  });
}

/** Concurrent callers with the same argument share one lookup. */
function shared(lookUp: LookUp): LookUp {
  const inFlight = new Map<string, Promise<readonly string[]>>();
  return (key) => {
    const result = inFlight.get(key) ?? lookUp(key).finally(() => inFlight.delete(key));
    inFlight.set(key, result);
    return result;
  };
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
