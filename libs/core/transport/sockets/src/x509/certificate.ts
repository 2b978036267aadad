/**
 * Parses the fields of an X.509 certificate that path validation needs (RFC 5280 section 4).
 * Node's `X509Certificate` exposes neither constraints nor criticality, nor names as raw bytes.
 */
import { isIP } from 'node:net';

import { DerReader, Tag, unsigned } from './der.js';
import { isDomain, parseMailbox, uriAuthority } from './name-syntax.js';

export interface GeneralNames {
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
  /** 4 or 16 bytes. In a name constraint, a mask of the same length follows the address. */
  readonly ips: readonly Buffer[];
}

/** Object identifiers and raw names are in hexadecimal. An absent limit is `Infinity`. */
interface Extensions {
  altNames: GeneralNames;
  /** Includes the names of unsupported types. Empty if there is no such extension. */
  rawAltNames: string;
  /** Null if there is no basic constraints extension. */
  isCa: boolean | null;
  maxPathLength: number;
  /** False if the key usage extension excludes `keyCertSign`. */
  maySignCertificates: boolean;
  extendedKeyUsages: readonly string[];
  nameConstraints: { readonly permitted: GeneralNames; readonly excluded: GeneralNames } | null;
  policies: readonly string[];
  policyMappings: readonly (readonly [issuerPolicy: string, subjectPolicy: string])[];
  requireExplicitPolicy: number;
  inhibitPolicyMapping: number;
  inhibitAnyPolicy: number;
  hasUnhandledCriticalExtension: boolean;
}

export interface Certificate extends Readonly<Extensions> {
  readonly raw: Buffer;
  readonly version: number;
  readonly serial: bigint;
  readonly issuer: string;
  readonly subject: string;
  /** The last one if the subject has several, as in Go. */
  readonly commonName: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** The content of the AlgorithmIdentifier. */
  readonly signatureAlgorithm: Buffer;
  /** The encoded SubjectPublicKeyInfo. */
  readonly publicKey: Buffer;
}

const COMMON_NAME = '550403';
/** The two key identifiers and authorityInfoAccess. */
const NEVER_CRITICAL = ['551d0e', '551d23', '2b06010505070101'];
const KEY_CERT_SIGN = 0x04;
const NO_NAMES: GeneralNames = { dns: [], emails: [], uris: [], ips: [] };
const NameTag = { EMAIL: 0x81, DNS: 0x82, URI: 0x86, IP: 0x87 } as const;

/** Throws if the certificate is malformed. */
export function parseCertificate(raw: Buffer): Certificate {
  const input = new DerReader(raw);
  const outer = input.enter();
  if (!input.isEmpty) throw new Error('trailing data');
  const tbs = outer.enter();
  const versionField = tbs.optional(Tag.CONSTRUCTED);
  const version =
    versionField === null ? 1 : limit(new DerReader(versionField).next(Tag.INTEGER).content) + 1;
  if (version > 3) throw new Error(`invalid version ${version}`);
  const serial = unsigned(tbs.next(Tag.INTEGER).content);
  const signatureAlgorithm = tbs.next(Tag.SEQUENCE).content;
  if (!signatureAlgorithm.equals(outer.next(Tag.SEQUENCE).content)) {
    throw new Error('inner and outer signature algorithms differ');
  }
  const issuer = readName(tbs);
  const validity = tbs.enter();
  const [notBeforeMs, notAfterMs] = [readTime(validity), readTime(validity)];
  const subject = readName(tbs);
  const publicKey = tbs.next(Tag.SEQUENCE).raw;
  // The obsolete unique identifiers of issuer and subject.
  tbs.optional(Tag.PRIMITIVE + 1);
  tbs.optional(Tag.PRIMITIVE + 2);
  const list = tbs.isEmpty ? tbs : tbs.enter(Tag.CONSTRUCTED + 3).enter();
  if (version < 3 && !list.isEmpty) throw new Error(`extensions in version ${version}`);
  return {
    raw,
    version,
    serial,
    issuer: issuer.raw,
    subject: subject.raw,
    commonName: subject.commonName,
    notBeforeMs,
    notAfterMs,
    signatureAlgorithm,
    publicKey,
    ...readExtensions(list),
  };
}

function readName(reader: DerReader): { raw: string; commonName: string } {
  const { content } = reader.next(Tag.SEQUENCE);
  const attributes = new DerReader(content)
    .each((name) => name.enter(Tag.SET).each((set) => set.enter()))
    .flat()
    .map((attribute) => ({ type: attribute.oid(), value: readString(attribute) }));
  const commonName = attributes.findLast(({ type }) => type === COMMON_NAME)?.value ?? '';
  return { raw: content.toString('hex'), commonName };
}

function readString(reader: DerReader): string {
  const { tag, content } = reader.next();
  const text = content.toString('latin1');
  switch (tag) {
    case Tag.UTF8_STRING:
      return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content);
    case Tag.BMP_STRING:
      return Buffer.from(content).swap16().toString('utf16le');
    case Tag.T61_STRING:
      return text;
    case Tag.IA5_STRING:
      return ascii(content);
    case Tag.PRINTABLE_STRING:
      if (/^[A-Za-z0-9 '()+,\-./:=?*&]*$/.test(text)) return text;
      break;
    case Tag.NUMERIC_STRING:
      if (/^[0-9 ]*$/.test(text)) return text;
  }
  throw new Error(`invalid string ${JSON.stringify(text)} in a name`);
}

function ascii(content: Buffer): string {
  if (content.some((byte) => byte > 0x7f)) throw new Error('a name is not ASCII');
  return content.toString('latin1');
}

function readTime(reader: DerReader): number {
  const { tag, content } = reader.next();
  let text = content.toString('latin1');
  if (tag === Tag.UTC_TIME) text = (text < '50' ? '20' : '19') + text;
  else if (tag !== Tag.GENERALIZED_TIME) throw new Error('invalid time');
  const iso = text.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6.000Z');
  const time = new Date(iso);
  if (iso === text || time.toJSON() !== iso)
    throw new Error(`invalid time ${JSON.stringify(text)}`);
  return time.getTime();
}

function limit(content: Buffer | null): number {
  return content === null ? Infinity : Number(unsigned(content));
}

function readExtensions(list: DerReader): Extensions {
  const result: Extensions = {
    altNames: NO_NAMES,
    rawAltNames: '',
    isCa: null,
    maxPathLength: Infinity,
    maySignCertificates: true,
    extendedKeyUsages: [],
    nameConstraints: null,
    policies: [],
    policyMappings: [],
    requireExplicitPolicy: Infinity,
    inhibitPolicyMapping: Infinity,
    inhibitAnyPolicy: Infinity,
    hasUnhandledCriticalExtension: false,
  };
  const seen = new Set<string>();
  while (!list.isEmpty) {
    const extension = list.enter();
    const oid = extension.oid();
    if (seen.has(oid)) throw new Error('duplicate extension');
    seen.add(oid);
    const isCritical = extension.flag();
    if (isCritical && NEVER_CRITICAL.includes(oid))
      throw new Error('an extension is incorrectly marked critical');
    const isHandled = readExtension(oid, extension.enter(Tag.OCTET_STRING), result);
    if (isCritical && !isHandled) result.hasUnhandledCriticalExtension = true;
  }
  return result;
}

/** Returns whether the extension may be marked critical. */
function readExtension(oid: string, value: DerReader, result: Extensions): boolean {
  switch (oid) {
    // keyUsage, which has nine bits.
    case '551d0f': {
      const [first = 0, second = 0] = value.bits();
      result.maySignCertificates = first + (second >> 7) === 0 || (first & KEY_CERT_SIGN) !== 0;
      return true;
    }
    // subjectAltName
    case '551d11':
      return readAltNames(value, result);
    // basicConstraints
    case '551d13': {
      const fields = value.enter();
      result.isCa = fields.flag();
      result.maxPathLength = limit(fields.optional(Tag.INTEGER));
      return true;
    }
    // nameConstraints
    case '551d1e': {
      const fields = value.enter();
      const permitted = readSubtrees(fields.optional(Tag.CONSTRUCTED));
      const excluded = readSubtrees(fields.optional(Tag.CONSTRUCTED + 1));
      const total = permitted.total + excluded.total;
      if (total === 0 || !fields.isEmpty || !value.isEmpty)
        throw new Error('invalid name constraints');
      result.nameConstraints = { permitted: permitted.names, excluded: excluded.names };
      return permitted.known + excluded.known === total;
    }
    // cRLDistributionPoints, which are never fetched.
    case '551d1f':
      value.enter().each((points) => points.enter());
      return true;
    // certificatePolicies
    case '551d20':
      result.policies = value.enter().each((list) => list.enter().oid());
      if (new Set(result.policies).size < result.policies.length) {
        throw new Error('duplicate certificate policy');
      }
      return true;
    // policyMappings
    case '551d21':
      result.policyMappings = value.enter().each((list) => {
        const mapping = list.enter();
        return [mapping.oid(), mapping.oid()];
      });
      return true;
    // policyConstraints
    case '551d24': {
      const fields = value.enter();
      result.requireExplicitPolicy = limit(fields.optional(Tag.PRIMITIVE));
      result.inhibitPolicyMapping = limit(fields.optional(Tag.PRIMITIVE + 1));
      return true;
    }
    // extKeyUsage
    case '551d25':
      result.extendedKeyUsages = value.enter().each((list) => list.oid());
      return true;
    // inhibitAnyPolicy
    case '551d36':
      result.inhibitAnyPolicy = limit(value.next(Tag.INTEGER).content);
      return true;
    // subjectKeyIdentifier
    case '551d0e':
      value.next(Tag.OCTET_STRING);
      return false;
    // authorityKeyIdentifier and authorityInfoAccess
    case '551d23':
    case '2b06010505070101':
      value.enter().each((fields) => fields.next());
      return false;
    default:
      return false;
  }
}

interface NameList {
  readonly names: GeneralNames;
  /** The number of names, and of those that have one of the four supported types. */
  readonly total: number;
  readonly known: number;
}

function readGeneralNames(elements: readonly { tag: number; content: Buffer }[]): NameList {
  const withTag = (wanted: number): Buffer[] =>
    elements.filter(({ tag }) => tag === wanted).map(({ content }) => content);
  const names = {
    dns: withTag(NameTag.DNS).map(ascii),
    emails: withTag(NameTag.EMAIL).map(ascii),
    uris: withTag(NameTag.URI).map(ascii),
    ips: withTag(NameTag.IP),
  };
  return { names, total: elements.length, known: Object.values(names).flat().length };
}

function readAltNames(value: DerReader, result: Extensions): boolean {
  const { raw, content } = value.next(Tag.SEQUENCE);
  const list = readGeneralNames(new DerReader(content).each((names) => names.next()));
  const { ips, uris } = list.names;
  if (ips.some(({ length }) => length !== 4 && length !== 16))
    throw new Error('invalid IP address');
  const invalid = uris.find((uri) => uriAuthority(uri) === null);
  if (invalid !== undefined) throw new Error(`cannot parse URI ${JSON.stringify(invalid)}`);
  result.altNames = list.names;
  result.rawAltNames = raw.toString('hex');
  return list.known > 0;
}

function readSubtrees(content: Buffer | null): NameList {
  const subtrees = new DerReader(content ?? Buffer.alloc(0));
  const list = readGeneralNames(subtrees.each((subtree) => subtree.enter().next()));
  const { dns, emails, uris, ips } = list.names;
  const isRule = (domain: string): boolean => isDomain(domain.replace(/^\.(?=.)/, ''));
  const isValid =
    dns.every(isRule) &&
    uris.every((domain) => isRule(domain) && isIP(domain) === 0) &&
    emails.every((rule) => (rule.includes('@') ? parseMailbox(rule) !== null : isRule(rule))) &&
    ips.every(isIpRange);
  if (!isValid) throw new Error('invalid name constraints');
  return list;
}

function isIpRange(range: Buffer): boolean {
  if (range.length !== 8 && range.length !== 32) return false;
  const mask = [...range.subarray(range.length / 2)];
  return /^1*0*$/.test(mask.map((byte) => byte.toString(2).padStart(8, '0')).join(''));
}
