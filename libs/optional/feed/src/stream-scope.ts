/**
 * Distinguishes streams of the same name. A name is unique only in one JetStream domain, but the request
 * for other publishers also crosses leaf nodes into other domains.
 */
export interface StreamScope {
  readonly prefix: string;
  /** Empty if the server has none, in which case it may forward requests to any domain. */
  readonly domain: string;
}

/** Neither part can contain a space. */
export function encodeScope({ prefix, domain }: StreamScope): string {
  return `${prefix} ${domain}`;
}

export function mayBeSameStream(own: StreamScope, encoded: string): boolean {
  const [prefix, domain = ''] = encoded.split(' ');
  return prefix === own.prefix && (domain === own.domain || domain === '' || own.domain === '');
}
