/**
 * Compares peer URLs by address. One flag may use a host name where another flag, or the member
 * list, uses an IP address or different letter case.
 */
import { lookup } from 'node:dns/promises';

/** Returns all addresses of a host. Rejects if the name does not resolve. */
export type HostResolver = (host: string) => Promise<readonly string[]>;

const SYSTEM_RESOLVER: HostResolver = async (host) => {
  return (await lookup(host, { all: true })).map(({ address }) => address);
};

/** A DNS record may appear some time after its member starts. */
const RESOLVE_TIMEOUT_MS = 30_000;
const RETRY_MS = 1_000;

/** Returns the first of `among` whose peer URLs are equivalent to `urls`. */
export async function findByPeerUrls<T extends { readonly peerURLs: readonly string[] }>(
  urls: readonly string[],
  among: readonly T[],
  resolve: HostResolver = SYSTEM_RESOLVER,
  timeoutMs = RESOLVE_TIMEOUT_MS,
): Promise<T | undefined> {
  const normalized = normalizeUrls(urls);
  const same = among.find(({ peerURLs }) => normalizeUrls(peerURLs) === normalized);
  if (same !== undefined) return same;
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    const addresses = new Map<string, readonly string[] | null>();
    for (const url of [...urls, ...among.flatMap((one) => one.peerURLs)]) {
      if (!addresses.has(url)) addresses.set(url, await resolveUrl(url, resolve));
    }
    const found = among.find(({ peerURLs }) => urlsMatch(urls, peerURLs, addresses));
    const allResolved = ![...addresses.values()].includes(null);
    if (found !== undefined || allResolved || performance.now() >= endMs) return found;
    await new Promise((done) => setTimeout(done, RETRY_MS));
  }
}

/** Lowercases the hosts and sorts the URLs. */
function normalizeUrls(urls: readonly string[]): string {
  return urls
    .map((url) => (url.startsWith('unix') || !URL.canParse(url) ? url : new URL(url).href))
    .sort()
    .join();
}

/** Returns null if the name does not resolve. */
async function resolveUrl(url: string, resolve: HostResolver): Promise<readonly string[] | null> {
  if (url.startsWith('unix') || !URL.canParse(url)) return [url];
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  try {
    return (await resolve(host)).map((address) => `${protocol}//${address} ${port || '80'}`);
  } catch {
    return null;
  }
}

/** Returns true if the URLs can be paired so that each pair shares an address. */
function urlsMatch(
  a: readonly string[],
  b: readonly string[],
  addresses: ReadonlyMap<string, readonly string[] | null>,
): boolean {
  const left = [...b];
  for (const url of a) {
    const here = addresses.get(url) ?? [];
    const at = left.findIndex((other) =>
      addresses.get(other)?.some((address) => here.includes(address)),
    );
    if (at < 0) return false;
    left.splice(at, 1);
  }
  return left.length === 0;
}
