/**
 * Resolves the initial cluster from DNS (`--discovery-srv`), using the SRV records
 * `_etcd-server-ssl._tcp` and `_etcd-server._tcp`. `--discovery-srv-name` appends `-NAME` to the
 * service.
 *
 * Each record becomes `name=scheme://target:port`. The record that matches one of this member's
 * peer URLs gets its name. The other names are unknown, so they are numbered from 0.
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
  const parts: string[] = [];
  let isComplete = true;
  const suffix = query.serviceName === '' ? '' : `-${query.serviceName}`;
  const services = [
    { service: `etcd-server-ssl${suffix}`, scheme: 'https' },
    { service: `etcd-server${suffix}`, scheme: 'http' },
  ];
  for (const { service, scheme } of services) {
    try {
      parts.push(...(await resolveService(service, scheme, query, own, ports)));
    } catch (error) {
      const { message: why, code = '' } = error as NodeJS.ErrnoException;
      isComplete &&= NO_RECORDS.includes(code);
      errors.push(`error querying DNS SRV records for _${service} ${why}`);
    }
  }
  return { cluster: parts.join(','), errors, isComplete };
}

async function resolveService(
  service: string,
  scheme: string,
  { domain, ownName, includeUnresolved = false }: SrvQuery,
  own: ReadonlyMap<string, URL>,
  ports: SrvPorts,
): Promise<string[]> {
  const records = await ports.resolveSrv(`_${service}._tcp.${domain}`);
  const parts: string[] = [];
  let unnamed = 0;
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
    const name = found === undefined ? String(unnamed++) : ownName;
    const url = `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
    if (found !== undefined && found.protocol !== `${scheme}:`) {
      lastError = new Error(
        `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ` +
          `${found.protocol}//${found.host}`,
      );
    } else parts.push(`${name}=${url}`);
  }
  if (parts.length === 0 && lastError !== null) throw lastError;
  return parts;
}
