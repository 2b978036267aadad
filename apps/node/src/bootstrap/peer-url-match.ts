/**
 * Compares peer URLs by address. One flag may use a host name where another flag, or the member
 * list, uses an IP address or different letter case.
 */
import { lookup } from 'node:dns/promises';

/** Returns all addresses of a host. Rejects if the name does not resolve. */
export type Resolve = (host: string) => Promise<readonly string[]>;

const BY_SYSTEM: Resolve = async (host) => {
  return (await lookup(host, { all: true })).map(({ address }) => address);
};

/** A DNS record may appear some time after its member starts. */
const PATIENCE_MS = 30_000;
const PAUSE_MS = 1_000;

/** Returns the first of `among` whose peer URLs are equivalent to `urls`. */
export async function findAt<T extends { readonly peerURLs: readonly string[] }>(
  urls: readonly string[],
  among: readonly T[],
  resolve: Resolve = BY_SYSTEM,
  patienceMs = PATIENCE_MS,
): Promise<T | undefined> {
  const spelling = spelled(urls);
  const same = among.find(({ peerURLs }) => spelled(peerURLs) === spelling);
  if (same !== undefined) return same;
  const endMs = performance.now() + patienceMs;
  for (;;) {
    const places = new Map<string, readonly string[] | null>();
    for (const url of [...urls, ...among.flatMap((one) => one.peerURLs)]) {
      if (!places.has(url)) places.set(url, await placesOf(url, resolve));
    }
    const found = among.find(({ peerURLs }) => isSame(urls, peerURLs, places));
    const isSure = ![...places.values()].includes(null);
    if (found !== undefined || isSure || performance.now() >= endMs) return found;
    await new Promise((done) => setTimeout(done, PAUSE_MS));
  }
}

/** Lowercases the hosts and sorts the URLs. */
function spelled(urls: readonly string[]): string {
  return urls
    .map((url) => (url.startsWith('unix') || !URL.canParse(url) ? url : new URL(url).href))
    .sort()
    .join();
}

/** Returns null if the name does not resolve. */
async function placesOf(url: string, resolve: Resolve): Promise<readonly string[] | null> {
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
function isSame(
  a: readonly string[],
  b: readonly string[],
  places: ReadonlyMap<string, readonly string[] | null>,
): boolean {
  const left = [...b];
  for (const url of a) {
    const here = places.get(url) ?? [];
    const at = left.findIndex((other) => places.get(other)?.some((place) => here.includes(place)));
    if (at < 0) return false;
    left.splice(at, 1);
  }
  return left.length === 0;
}
