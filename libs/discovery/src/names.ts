/** The syntax of tokens, member IDs and registrations. */

/**
 * Generated tokens are 32 hex digits, but operators can choose others. Shorter names are reserved
 * for routes.
 */
const TOKEN = /^[A-Za-z0-9][A-Za-z0-9_-]{7,63}$/;
/** etcd writes its ID in hex. A leading `_` would mark a hidden key. */
const MEMBER_ID = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/;
const NAMES_MAX = 16;

export function isToken(text: string): boolean {
  return TOKEN.test(text);
}

/** Shortens a token or its URL for a log, because the token lets its holder change the registrations. */
export function abbreviateToken(text: string): string {
  const tokens = /(^|\/)([\w-]{4})[\w-]{4,}(?=\/?(,|$))/g;
  return text.replaceAll(tokens, '$1$2...');
}

export function isMemberId(text: string): boolean {
  return MEMBER_ID.test(text);
}

export interface NamedUrls {
  readonly name: string;
  readonly peerURLs: readonly string[];
}

/** Parses `name=url[,name=url2]`. Returns null if the value has any other form. */
export function parseRegistration(value: string): NamedUrls | null {
  const parts = value.split(',');
  if (parts.length > NAMES_MAX) return null;
  let name = '';
  const peerURLs: string[] = [];
  for (const part of parts) {
    const at = part.indexOf('=');
    const given = part.slice(0, at).trim();
    const url = part.slice(at + 1).trim();
    if (at < 1 || given === '' || !/^(https?|unixs?):\/\/\S+$/.test(url)) return null;
    if (name !== '' && given !== name) return null;
    name = given;
    peerURLs.push(url);
  }
  return { name, peerURLs };
}

/** Formats a registration as etcd does, with the URLs sorted. */
export function registrationOf(name: string, peerURLs: readonly string[]): string {
  return [...peerURLs]
    .sort()
    .map((url) => `${name}=${url}`)
    .join(',');
}
