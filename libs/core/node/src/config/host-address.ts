/** Selects the IPv4 address under which other hosts are most likely to reach this one. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { BlockList, isIP, isIPv4 } from 'node:net';
import { endianness, networkInterfaces } from 'node:os';

export interface HostNetwork {
  /** The addresses other than loopback. */
  readonly addresses: readonly {
    readonly device: string;
    readonly address: string;
    readonly prefix: number;
  }[];
  /** The contents of /proc/net/route, or '' on other systems than Linux. */
  readonly routes: string;
}

export function readHostNetwork(): HostNetwork {
  try {
    const addresses = Object.entries(networkInterfaces()).flatMap(([device, all = []]) =>
      all
        .filter(({ internal }) => !internal)
        .map(({ address, cidr }) => ({ device, address, prefix: Number(cidr?.split('/')[1]) })),
    );
    return { addresses, routes: readFileSync('/proc/net/route', 'utf8') };
  } catch {
    // A sandbox may deny netlink sockets or hide /proc.
    return { addresses: [], routes: '' };
  }
}

export function isLocalAddress({ addresses }: HostNetwork, host: string): boolean {
  return addresses.some(({ address }) => address === host);
}

const LOOKUP_SLOW_MS = 2_000;
const LOOKUP_TIMEOUT_MS = 10_000;
const LOOKUP = `process.argv.slice(1).forEach((name) =>
  require('dns').lookup(name, { family: 4, all: true }, (_, all = []) =>
    all.forEach(({ address }) => console.log(name, address))))`;

/** Omits the names that do not resolve. Node.js has no synchronous lookup, so this runs a process. */
export function resolveHosts(hosts: readonly string[], onSlow?: () => void): string[] {
  const names = hosts.filter((host) => isIP(host) === 0);
  if (names.length === 0) return [...hosts];
  const lookUp = (timeout: number) =>
    spawnSync(process.execPath, ['-e', LOOKUP, '--', ...names], { encoding: 'utf8', timeout });
  let result = lookUp(LOOKUP_SLOW_MS);
  if (result.signal !== null) {
    onSlow?.();
    result = lookUp(LOOKUP_TIMEOUT_MS);
  }
  const found = (result.stdout || '').split('\n').map((line) => line.split(' '));
  return hosts.flatMap((host) =>
    isIP(host) === 0
      ? found.flatMap(([name, address = '']) => (name === host ? address : []))
      : host,
  );
}

/** False if all of `peers` are other IPv4 hosts, which at most the default route leads to. */
export function isAttached(network: HostNetwork, peers: readonly string[]): boolean {
  const routes = parseRoutes(network.routes).filter(({ prefix }) => prefix > 0);
  const targets = peers.filter((host) => isIPv4(host) && !host.startsWith('127.'));
  return (
    targets.length === 0 ||
    targets.some(
      (host) =>
        isLocalAddress(network, host) ||
        routes.some(({ subnet, prefix }) => contains(subnet, prefix, host)),
    )
  );
}

/**
 * Returns the one of `peers` that is this host, or else the address on the route to the first of them, or
 * else the address on the default route. Host names and loopback addresses in `peers` are ignored.
 */
export function selectAddress(network: HostNetwork, peers: readonly string[]): string | null {
  const targets = peers.filter((host) => isIPv4(host) && !host.startsWith('127.'));
  const own = targets.find((host) => isLocalAddress(network, host));
  if (own !== undefined) return own;
  const [target] = targets;
  const [route] = parseRoutes(network.routes)
    .filter(({ subnet, prefix }) => (target ? contains(subnet, prefix, target) : prefix === 0))
    .sort((a, b) => b.prefix - a.prefix || a.metric - b.metric);
  if (route === undefined) return null;
  const nextHop = route.gateway === '0.0.0.0' ? target : route.gateway;
  const candidates = network.addresses.filter(
    ({ device, address }) => device === route.device && isIPv4(address),
  );
  const adjacent = candidates.find((one) => nextHop && contains(one.address, one.prefix, nextHop));
  return (adjacent ?? candidates[0])?.address ?? null;
}

function parseRoutes(text: string) {
  return text
    .trim()
    .split('\n')
    .slice(1)
    .map((line) => {
      const [device, subnet = '', gateway = '', , , , metric, mask = ''] = line.split(/\s+/);
      const prefix = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length;
      return {
        device,
        subnet: dotted(subnet),
        gateway: dotted(gateway),
        metric: Number(metric),
        prefix,
      };
    });
}

/** The kernel prints an address as a number in the host's byte order. */
function dotted(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  return (endianness() === 'LE' ? bytes.reverse() : bytes).join('.');
}

function contains(subnet: string, prefix: number, address: string): boolean {
  const list = new BlockList();
  list.addSubnet(subnet, prefix);
  return list.check(address);
}
