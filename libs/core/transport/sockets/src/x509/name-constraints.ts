/** Name constraints (RFC 5280 section 4.2.1.10). As in Go, they apply to alternative names only. */
import { isIP } from 'node:net';

import type { Certificate, GeneralNames } from './certificate.js';
import { isDomain, parseMailbox, uriAuthority } from './name-syntax.js';

/** Limits the work for one pair of certificates. */
const COMPARISONS_MAX = 250_000;

/** Returns the first name of `subject` that the constraints of `ca` forbid, or null. */
export function forbiddenName(ca: Certificate, { altNames }: Certificate): string | null {
  if (ca.nameConstraints === null) return null;
  const { permitted, excluded } = ca.nameConstraints;
  if (count(altNames) * (count(permitted) + count(excluded)) > COMPARISONS_MAX) {
    return 'too many names';
  }
  const violates = <T>(
    allow: readonly T[],
    deny: readonly T[],
    matches: (rule: T, excludes: boolean) => boolean,
  ) =>
    (allow.length > 0 && !allow.some((rule) => matches(rule, false))) ||
    deny.some((rule) => matches(rule, true));

  for (const name of altNames.dns) {
    if (!isDomain(name) || violates(permitted.dns, excluded.dns, domainMatcher(name))) return name;
  }
  for (const ip of altNames.ips) {
    // An IPv4-mapped address is valid for the IPv4 host, which a wider IPv6 range does not permit.
    const matches = (rule: Buffer, excludes: boolean): boolean =>
      isInRange(ip, rule) && (excludes || isMapped(ip) === isMapped(rule));
    if (violates(permitted.ips, excluded.ips, matches)) return formatIp(ip);
  }
  for (const email of altNames.emails) {
    const mailbox = parseMailbox(email);
    if (mailbox === null) return email;
    const matches = (rule: string, excludes: boolean): boolean => {
      const exact = parseMailbox(rule);
      if (exact === null) return domainMatcher(mailbox.domain)(rule, excludes);
      return exact.local === mailbox.local && exact.domain === mailbox.domain;
    };
    if (violates(permitted.emails, excluded.emails, matches)) return email;
  }
  for (const uri of altNames.uris) {
    const authority = uriAuthority(uri) ?? '';
    const host = authority.replace(/:\d*$/, '');
    if (authority === '' || !isDomain(host) || host.includes(':') || isIP(host) !== 0) return uri;
    if (violates(permitted.uris, excluded.uris, domainMatcher(host))) return uri;
  }
  return null;
}

/** A wildcard is also excluded if it covers an excluded name. */
function domainMatcher(name: string): (rule: string, excludes: boolean) => boolean {
  const covered = name.startsWith('*') ? parent(name) : '';
  return (rule, excludes) =>
    isInDomain(name, rule) || (excludes && covered !== '' && parent(rule) === covered);
}

function isMapped(ip: Buffer): boolean {
  return ip.toString('hex', 0, 12) === '00000000000000000000ffff';
}

function count({ dns, emails, uris, ips }: GeneralNames): number {
  return dns.length + emails.length + uris.length + ips.length;
}

/** A rule with a leading dot matches subdomains only. The empty rule matches every name. */
function isInDomain(name: string, rule: string): boolean {
  const suffix = rule.toLowerCase();
  if (suffix === '' || suffix.startsWith('.')) return name.toLowerCase().endsWith(suffix);
  return `.${name.toLowerCase()}`.endsWith(`.${suffix}`);
}

function parent(name: string): string {
  return name.toLowerCase().replace(/^[^.]*/, '');
}

function isInRange(ip: Buffer, range: Buffer): boolean {
  if (range.length !== 2 * ip.length) return false;
  return ip.every(
    (byte, i) => ((byte ^ range.readUInt8(i)) & range.readUInt8(ip.length + i)) === 0,
  );
}

/** Formats 4 or 16 bytes as an IP address in canonical form. */
export function formatIp(ip: Buffer): string {
  if (ip.length === 4) return ip.join('.');
  return new URL(`http://[${ip.toString('hex').replace(/.{4}(?=.)/g, '$&:')}]`).hostname.slice(
    1,
    -1,
  );
}
