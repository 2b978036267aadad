/**
 * Derives the settings that differ between hosts, for a member that listens for peers on 0.0.0.0.
 *
 * As in etcd, the advertised peer URL defaults to the host's address. With `--auto-join` and a discovery
 * token, and with a client listener on 0.0.0.0 that has no advertised URL, so do the client URL and the
 * name. All hosts can then have the same configuration (ADR 37).
 *
 * Invariant: a member with data never changes its name or address by itself. It uses those in
 * `identity.json`, and derives nothing if it has no such file.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LogFields } from '@conclave/base';
import {
  FlagReader,
  type Settings,
  earlyLogger,
  readLogConfig,
  splitDiscoveryUrls,
} from '@conclave/process';
import { findPreviousData, holdsMember } from '@conclave/storage';
import { differs, writeFileDurably, writeFileDurablySync } from '@conclave/storage/files';
import { FLAG_TABLE, type NodeFlags } from './flag-table.js';
import {
  type HostNetwork,
  isLocalAddress,
  readHostNetwork,
  isAttached,
  resolveHosts,
  selectAddress,
} from './host-address.js';

/** Beside `member`, so that a member whose data is moved aside replaces itself. */
const FILE = 'identity.json';
const VERSION = 1;
/** How long a member waits for an interface, such as a VPN, that comes up after it. */
const INTERFACE_WAIT_MS = 20_000;
const POLL_MS = 250;

export interface DerivedIdentity {
  readonly name: string;
  /** An IPv6 address has no brackets. */
  readonly address: string;
  /** False behind NAT, and for a host name. */
  readonly isLocal: boolean;
}

export interface HostPorts {
  network(): HostNetwork;
  /** Replaces host names with their addresses. */
  resolve(hosts: readonly string[]): readonly string[];
  sleep(ms: number): void;
  warn(message: string, fields: LogFields): void;
}

function systemHost(given: Settings): HostPorts {
  const warn: HostPorts['warn'] = (message, fields) => {
    const { logLevel, logFormat } = readLogConfig(new FlagReader(FLAG_TABLE.flags, given), []);
    earlyLogger(logLevel, logFormat).log('warn', message, fields);
  };
  return {
    network: readHostNetwork,
    resolve: (hosts) => resolveHosts(hosts, () => warn('waiting for DNS', { hosts: hosts.join() })),
    sleep: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
    warn,
  };
}

/** Returns `given` with the derived settings. `identity` is null if there are none. */
export function deriveIdentity(
  given: Settings,
  dataDir: string,
  errors: string[],
  host: HostPorts = systemHost(given),
): { readonly settings: Settings; readonly identity: DerivedIdentity | null } {
  const unchanged = { settings: given, identity: null };
  const read = new FlagReader(FLAG_TABLE.flags, given);
  const peerUrlAt = wildcardUrl(read.urls('listen-peer-urls'));
  const hasToken = read.text('discovery') !== '' || read.text('discovery-token') !== '';
  const clientUrlAt =
    hasToken && read.bool('auto-join') && !read.isSet('advertise-client-urls')
      ? wildcardUrl(read.urls('listen-client-urls'))
      : null;
  const isPeerUrlGiven = read.isSet('initial-advertise-peer-urls');
  if (peerUrlAt === null || (isPeerUrlGiven && clientUrlAt === null)) return unchanged;

  const identity = chooseIdentity(read, dataDir, host, clientUrlAt !== null, errors);
  if (identity === null) return unchanged;
  const peerUrl = peerUrlAt(identity.address);
  if (read.isSet('initial-cluster') && !read.text('initial-cluster').includes(`=${peerUrl}`)) {
    return unchanged;
  }
  const derived = new Map([['initial-advertise-peer-urls', peerUrl]]);
  if (clientUrlAt !== null) {
    derived.set('name', identity.name).set('advertise-client-urls', clientUrlAt(identity.address));
  }
  return { settings: new Map([...derived, ...given]), identity };
}

function chooseIdentity(
  read: NodeFlags,
  dataDir: string,
  host: HostPorts,
  derivesAll: boolean,
  errors: string[],
): DerivedIdentity | null {
  const stored = readIdentity(dataDir, errors);
  // A recovery that is interrupted has moved the data aside, and must continue under the same identity.
  const hadData = findPreviousData(dataDir) !== undefined;
  const hasData = holdsMember(dataDir) || (!derivesAll && hadData);
  if (hasData && stored === null) return null;
  const [chosen] = read.isSet('initial-advertise-peer-urls')
    ? hostsOf(read.urls('initial-advertise-peer-urls'))
    : [];
  const services = hostsOf([
    ...splitDiscoveryUrls(read.text('discovery')),
    ...read.text('discovery-endpoints').split(','),
  ]);
  const listed = hasData || chosen !== undefined ? [] : host.resolve(services);
  const isUp = (network: HostNetwork): boolean => {
    if (!derivesAll || chosen !== undefined) return true;
    if (hasData) return !stored?.isLocal || isAttached(network, [stored.address]);
    // Several services usually run on the members' own hosts.
    return services.length < 2 || isAttached(network, listed);
  };
  const network = waitForInterface(host, isUp, hasData && stored ? [stored.address] : listed);
  const isElsewhere = stored?.isLocal === true && !isLocalAddress(network, stored.address);
  // Until the member has data, a listed address corrects an earlier choice.
  const own = listed.filter((one) => isLocalAddress(network, one));
  const isCorrected = !hadData && own.length > 0 && !own.includes(stored?.address ?? '');
  const isAwaited = !isUp(network) && listed.includes(stored?.address ?? '');
  const kept =
    hasData || isAwaited || (stored?.isLocal && !isElsewhere && !isCorrected) ? stored : null;
  const address = chosen ?? kept?.address ?? selectAddress(network, listed);
  if (address === null) {
    if (derivesAll) {
      errors.push("cannot determine this host's address; set --initial-advertise-peer-urls");
    }
    return null;
  }
  const isSame = address === kept?.address;
  if (derivesAll && isSame && isElsewhere) {
    errors.push(
      `${dataDir} has the data of member "${kept.name}" at ${address}, which is not an address of this ` +
        'host. If its interface is down, bring it up and start the member again. If the data is a copy, start with an empty data ' +
        'directory. To move the member here, run `conclavectl member update` and set --initial-advertise-peer-urls',
    );
  }
  const keptName = hasData || isSame ? kept?.name : undefined;
  const derivedName = keptName ?? `member-${address.replaceAll(/[.:]+/g, '-')}`;
  const name = derivesAll && !read.isSet('name') ? derivedName : read.text('name');
  return { name, address, isLocal: isSame ? kept.isLocal : isLocalAddress(network, address) };
}

function waitForInterface(
  host: HostPorts,
  isUp: (network: HostNetwork) => boolean,
  addresses: readonly string[],
): HostNetwork {
  let network = host.network();
  if (isUp(network)) return network;
  host.warn('waiting for a network interface', {
    reason: `no route other than the default leads to ${addresses.join(' or ')}`,
    timeout: `${INTERFACE_WAIT_MS / 1_000}s`,
    advice: 'to start without waiting, set --initial-advertise-peer-urls',
  });
  for (let ms = 0; ms < INTERFACE_WAIT_MS && !isUp(network); ms += POLL_MS) {
    host.sleep(POLL_MS);
    network = host.network();
  }
  return network;
}

/** If the first listener is on 0.0.0.0, returns a function that puts an address in its place. */
function wildcardUrl([first = '']: readonly string[]): ((address: string) => string) | null {
  const [, scheme, port] = /^(https?):\/\/0\.0\.0\.0:([1-9]\d*)$/.exec(first) ?? [];
  if (port === undefined) return null;
  return (address) => `${scheme}://${address.includes(':') ? `[${address}]` : address}:${port}`;
}

function hostsOf(urls: readonly string[]): string[] {
  return urls
    .map((url) => (url.includes('://') ? url : `http://${url}`).trim())
    .filter((url) => URL.canParse(url))
    .map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''));
}

function readIdentity(dataDir: string, errors: string[]): DerivedIdentity | null {
  const file = join(dataDir, FILE);
  if (!existsSync(file)) return null;
  try {
    const { version, name, address, isLocal } = JSON.parse(readFileSync(file, 'utf8'));
    if (version !== VERSION) throw new Error(`its version is ${version}, not ${VERSION}`);
    if (typeof name !== 'string' || typeof address !== 'string')
      throw new Error('it is incomplete');
    return { name, address, isLocal: isLocal === true };
  } catch (error) {
    errors.push(
      `cannot read ${file}: ${(error as Error).message}; set --name, --initial-advertise-peer-urls ` +
        'and --advertise-client-urls to the values in `conclavectl member list`',
    );
    return null;
  }
}

/** The caller holds the lock of the data directory. */
export function storeIdentity(dataDir: string, identity: DerivedIdentity): void {
  const text = encode(identity);
  const file = join(dataDir, FILE);
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  writeFileDurablySync(file, text, { mode: 0o644 });
}

/** Writes the file of a running member again if it was deleted or altered, and then returns its path. */
export async function restoreIdentity(
  dataDir: string,
  identity: DerivedIdentity | null,
): Promise<string[]> {
  const file = join(dataDir, FILE);
  if (identity === null || !(await differs(file, Buffer.from(encode(identity))))) return [];
  await writeFileDurably(file, encode(identity), { mode: 0o644 });
  return [file];
}

function encode(identity: DerivedIdentity): string {
  return `${JSON.stringify({ version: VERSION, ...identity })}\n`;
}
