/** Name constraints (RFC 5280 section 4.2.1.10). As in Go, they apply to alternative names only. */
import { isIP } from 'node:net';

import { type Certificate, type GeneralNames, isDomain } from './certificate.js';

/** Limits the work for one pair of certificates. */
const COMPARISONS_MAX = 250_000;

/** Returns the first name of `subject` that the constraints of `ca` forbid, or null. */
export function forbiddenName(ca: Certificate, { altNames }: Certificate): string | null {
  if (ca.nameConstraints === null) return null;
  const { permitted, excluded } = ca.nameConstraints;
  if (count(altNames) * (count(permitted) + count(excluded)) > COMPARISONS_MAX) {
    return 'too many names';
  }
  const violates = <T>(allow: readonly T[], deny: readonly T[], matches: (rule: T) => boolean) =>
    (allow.length > 0 && !allow.some(matches)) || deny.some(matches);

  for (const name of altNames.dns) {
    const isForbidden =
      !isDomain(name) ||
      violates(permitted.dns, excluded.dns, (rule) => isInDomain(name, rule)) ||
      // A wildcard must not cover an excluded name.
      (name.startsWith('*') && excluded.dns.some((rule) => parent(rule) === parent(name)));
    if (isForbidden) return name;
  }
  for (const ip of altNames.ips) {
    if (violates(permitted.ips, excluded.ips, (rule) => isInRange(ip, rule))) return formatIp(ip);
  }
  for (const email of altNames.emails) {
    const [, local, domain = ''] = /^([\w!#-'*+\-./=?^`{-~]+)@([^@]+)$/.exec(email) ?? [];
    const matches = (rule: string): boolean => {
      const at = rule.indexOf('@');
      if (at < 0) return isInDomain(domain, rule);
      return (
        rule.slice(0, at) === local && rule.slice(at + 1).toLowerCase() === domain.toLowerCase()
      );
    };
    if (!isDomain(domain) || violates(permitted.emails, excluded.emails, matches)) return email;
  }
  for (const uri of altNames.uris) {
    const host = /^[a-z][a-z\d+.-]*:\/\/(?:[^/?#]*@)?([\w.-]+)(?::\d*)?(?:[/?#]|$)/i.exec(uri)?.[1];
    if (host === undefined || !isDomain(host) || isIP(host) !== 0) return uri;
    if (violates(permitted.uris, excluded.uris, (rule) => isInDomain(host, rule))) return uri;
  }
  return null;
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
