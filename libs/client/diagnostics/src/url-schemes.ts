/** Keeps advice from introducing a URL without TLS into a cluster that uses TLS. */
import type { Member } from '@conclave/wire';

type UrlKind = 'peerURLs' | 'clientURLs';
type Urls = Pick<Member, UrlKind>;

export function usesTls(url: string): boolean {
  return /^(https|unixs):/i.test(url);
}

export function isPlaintext(url: string): boolean {
  return /^http:/i.test(url);
}

/** Returns a URL on `host` with the default port. It uses TLS if any of the `members` does. */
export function exampleUrl(members: readonly Urls[], kind: UrlKind, host: string): string {
  const scheme = members.some((member) => member[kind].some(usesTls)) ? 'https' : 'http';
  return `${scheme}://${host}:${kind === 'peerURLs' ? 2380 : 2379}`;
}

/** Returns a warning if `peerURLs` would open a peer port without TLS beside `members` that use TLS. */
export function plaintextPeerWarning(
  peerURLs: readonly string[],
  members: readonly Urls[],
): string | null {
  const url = peerURLs.find(isPlaintext);
  if (url === undefined || !members.some((member) => member.peerURLs.some(usesTls))) return null;
  return (
    `${url} does not use TLS, although other members do. Any host that can connect to it has ` +
    'full access to the data. Use an https peer URL'
  );
}
