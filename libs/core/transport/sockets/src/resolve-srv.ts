/** SRV lookups that apply the search list of resolv.conf, as Go does and Node.js does not. */
import type { ResolverOptions, SrvRecord } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';

const NO_RECORDS = ['ENOTFOUND', 'ENODATA', 'EREFUSED', 'EBADNAME'];

/** Returns the names to query, in order. `resolvConf` is the text of that file. */
export function searchNames(name: string, resolvConf: string): string[] {
  if (name.endsWith('.')) return [name];
  let domains: string[] = [];
  let ndots = 1;
  for (const line of resolvConf.split('\n')) {
    const [keyword, ...values] = line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/);
    if (keyword === 'search' || keyword === 'domain') domains = values;
    if (keyword === 'options') ndots = Number(/\bndots:(\d+)/.exec(line)?.[1] ?? ndots);
  }
  const searched = domains
    .filter((domain) => domain !== '.')
    .map((domain) => `${name}.${domain.replace(/\.$/, '')}`);
  return name.split('.').length > ndots ? [name, ...searched] : [...searched, name];
}

/**
 * Returns the records of the first name that has any, or rejects.
 *
 * Unlike in Go, no further search domain is tried after a timeout or a server failure, because it
 * could lead to another cluster. A server that refuses a name does not serve its zone.
 */
export async function resolveSrv(name: string, options: ResolverOptions): Promise<SrvRecord[]> {
  const resolvConf = await readFile('/etc/resolv.conf', 'utf8').catch(() => '');
  const resolver = new Resolver(options);
  let failure: unknown = null;
  let notFound: unknown = null;
  for (const candidate of searchNames(name, resolvConf)) {
    if (failure !== null && candidate !== name) continue;
    try {
      return await resolver.resolveSrv(candidate);
    } catch (error) {
      if (!NO_RECORDS.includes((error as NodeJS.ErrnoException).code ?? '')) failure ??= error;
      else if (candidate === name) notFound = error;
    }
  }
  throw failure ?? notFound;
}
