/**
 * Resolves the initial cluster from DNS (`--discovery-srv`), using the SRV records
 * `_etcd-server-ssl._tcp` and `_etcd-server._tcp`. `--discovery-srv-name` appends `-NAME` to the
 * service.
 *
 * Each record becomes `name=scheme://target:port`. The record that matches one of this member's
 * peer URLs gets its name. The other names are unknown, so they are numbered from 0.
 *
 * A host and port that is listed under both schemes is one member, and gets this member's scheme.
 */
import { addressOf } from './v2-client.js';
export interface SrvRecord {
  /** A host name, with or without a trailing dot. */
  readonly target: string;
  readonly port: number;
}

export interface SrvPorts {
  /** Rejects if the name has no SRV records. */
  readonly resolveSrv: (name: string) => Promise<readonly SrvRecord[]>;
  /** Returns the IPv4 and IPv6 addresses of a host. An IP address resolves to itself. */
  readonly lookup: (host: string) => Promise<readonly string[]>;
}

export interface SrvQuery {
  readonly domain: string;
  /** Empty for none. */
  readonly serviceName: string;
  readonly ownName: string;
  readonly ownPeerURLs: readonly string[];
  /** Includes targets that do not resolve. etcd skips them. */
  readonly includeUnresolved?: boolean;
}

export interface SrvCluster {
  /** `name=url,…`, or '' if no record was found. */
  readonly cluster: string;
  /** One message for each service that could not be resolved. */
  readonly errors: readonly string[];
  /** False if a query failed for any reason other than that the name has no records. */
  readonly isComplete: boolean;
}

const RECORDS_MAX = 64;
const NO_RECORDS = ['ENOTFOUND', 'ENODATA'];

/** Rejects if one of this member's peer URLs cannot be resolved. */
export async function srvCluster(query: SrvQuery, ports: SrvPorts): Promise<SrvCluster> {
  const own = new Map<string, URL>();
  for (const text of query.ownPeerURLs) {
    const url = new URL(text);
    const { host, port } = addressOf(url);
    for (const address of await ports.lookup(host)) own.set(`${address}:${port}`, url);
  }
  const errors: string[] = [];
  const found: SrvMember[] = [];
  let isComplete = true;
  const suffix = query.serviceName === '' ? '' : `-${query.serviceName}`;
  const services = [
    { service: `etcd-server-ssl${suffix}`, scheme: 'https' },
    { service: `etcd-server${suffix}`, scheme: 'http' },
  ];
  for (const { service, scheme } of services) {
    try {
      found.push(...(await resolveService(service, scheme, query, own, ports)));
    } catch (error) {
      const { message: why, code = '' } = error as NodeJS.ErrnoException;
      isComplete &&= NO_RECORDS.includes(code);
      errors.push(`error querying DNS SRV records for _${service} ${why}`);
    }
  }
  return { cluster: clusterOf(found, query), errors, isComplete };
}

interface SrvMember {
  readonly scheme: string;
  /** `host:port`. */
  readonly authority: string;
  readonly isOwn: boolean;
}

/**
 * Like etcd, this numbers each scheme's records from 0, so a member's two ports can share a name.
 */
function clusterOf(found: readonly SrvMember[], { ownName, ownPeerURLs }: SrvQuery): string {
  const ownSchemes = ownPeerURLs.map((url) => new URL(url).protocol.slice(0, -1));
  const isDuplicate = ({ scheme, authority }: SrvMember): boolean =>
    !ownSchemes.includes(scheme) &&
    found.some((other) => other.authority === authority && other.scheme !== scheme);
  const unnamed = new Map<string, number>();
  const parts = found
    .filter((member) => !isDuplicate(member))
    .map(({ scheme, authority, isOwn }) => {
      const number = unnamed.get(scheme) ?? 0;
      if (!isOwn) unnamed.set(scheme, number + 1);
      return `${isOwn ? ownName : number}=${scheme}://${authority}`;
    });
  return parts.join(',');
}

async function resolveService(
  service: string,
  scheme: string,
  { domain, includeUnresolved = false }: SrvQuery,
  own: ReadonlyMap<string, URL>,
  ports: SrvPorts,
): Promise<SrvMember[]> {
  const records = await ports.resolveSrv(`_${service}._tcp.${domain}`);
  const members: SrvMember[] = [];
  let lastError: Error | null = null;
  for (const { target, port } of records.slice(0, RECORDS_MAX)) {
    const host = target.replace(/\.$/, '');
    let addresses: readonly string[] = [];
    try {
      addresses = await ports.lookup(host);
    } catch (error) {
      lastError = error as Error;
      if (!includeUnresolved) continue;
    }
    const found = addresses.map((address) => own.get(`${address}:${port}`)).find(Boolean);
    const authority = `${host.includes(':') ? `[${host}]` : host}:${port}`;
    if (found !== undefined && found.protocol !== `${scheme}:`) {
      lastError = new Error(
        `bootstrap at ${scheme}://${authority} from DNS for ${service} has scheme mismatch with expected peer ` +
          `${found.protocol}//${found.host}`,
      );
    } else members.push({ scheme, authority, isOwn: found !== undefined });
  }
  if (members.length === 0 && lastError !== null) throw lastError;
  return members;
}
