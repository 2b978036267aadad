/** The syntax of the names in certificates, as Go's crypto/x509 accepts it. All input is ASCII. */
import { isIP } from 'node:net';

/** Whether `name` is empty, or consists of non-empty labels of visible characters. */
export function isDomain(name: string): boolean {
  return name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label));
}

export interface Mailbox {
  /** Without quotes and escapes, so that two spellings of one address are equal. */
  readonly local: string;
  /** In lower case. */
  readonly domain: string;
}

const MAILBOX = /^(?:"((?:[^"\\\0\t\n\r]|\\[^\0\n\r])*)"|((?:[\w!#-'*+\-./=?^`{-~]|\\.)+))@(.*)$/s;

/** RFC 2821, section 4.1.2. Returns null if the address is invalid. */
export function parseMailbox(address: string): Mailbox | null {
  const [, quoted, plain, domain] = MAILBOX.exec(address) ?? [];
  if (domain === undefined || !isDomain(domain)) return null;
  const local = (quoted ?? plain ?? '').replace(/\\(.)/gs, '$1');
  if (plain !== undefined && local.split('.').includes('')) return null;
  return { local, domain: domain.toLowerCase() };
}

const URI = /^([a-z][a-z\d+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)[^#]*(.*)$/is;
const BAD_ESCAPE = /%(?![\da-f]{2})/i;
const USER = /^[\w.:~!$&'()*+,;=%@-]*$/;
const HOST = /^([\w.:~!$&'()*+,;=<>"\]-]|%25)*$/;

/** Returns the host of a URI with its port, '' if it has none, or null if the URI is invalid. */
export function uriAuthority(uri: string): string | null {
  const [, scheme, authority = '', path = '', fragment = ''] = URI.exec(uri) ?? [];
  if (/^[^#]*[^ -~]/.test(uri) || BAD_ESCAPE.test(fragment)) return null;
  // The rest of a URI such as urn:a:b is opaque.
  if (scheme !== undefined && /^[^/]/.test(path)) return '';
  if (/^[^/]*:/.test(path) || BAD_ESCAPE.test(authority + path)) return null;
  const at = authority.lastIndexOf('@') + 1;
  const host = authority.slice(at);
  const name = host.replace(/:\d*$/, '');
  const literal = /^\[(.*)]$/.exec(name)?.[1];
  const hasBadPort = name.includes(':') && (name === host || /^https?:/i.test(uri));
  const isValid = literal === undefined ? HOST.test(name) && !hasBadPort : isIP(literal) === 6;
  return isValid && isDomain(host) && USER.test(authority.slice(0, at)) ? host : null;
}
