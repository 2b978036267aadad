/**
 * Parses X.509 certificates (RFC 5280) for display. Signatures are not verified, and malformed
 * input yields null.
 */
import { decodeBase64, decodeUtf8, toHex } from '@conclave/base';

export interface ParsedCertificate {
  /** Such as `CN=ann, O=staff`. */
  readonly subject: string;
  readonly issuer: string;
  /** The subject alternative names. */
  readonly names: readonly string[];
  /** Unix time in milliseconds. */
  readonly fromMs: number;
  readonly untilMs: number;
}

interface DerElement {
  readonly tag: number;
  readonly bytes: Uint8Array;
}

const PEM = /-----BEGIN CERTIFICATE-----([\sA-Za-z0-9+/=]+)-----END CERTIFICATE-----/g;
const CERTIFICATES_MAX = 50;
const SEQUENCE = 0x30;
const VERSION = 0xa0;
const EXTENSIONS = 0xa3;
const GENERALIZED_TIME = 0x18;
const ALTERNATIVE_NAMES = '551d11';
const NAME_PARTS: Readonly<Record<string, string>> = {
  '550403': 'CN',
  '550406': 'C',
  '550407': 'L',
  '550408': 'ST',
  '55040a': 'O',
  '55040b': 'OU',
};

/** Returns one element per PEM block, which is null if the block cannot be parsed. */
export function parseCertificates(text: string): readonly (ParsedCertificate | null)[] {
  return [...text.matchAll(PEM)].slice(0, CERTIFICATES_MAX).map(([, body = '']) => {
    const der = decodeBase64(body.replace(/\s/g, ''));
    return der === null ? null : readCertificate(der);
  });
}

function readCertificate(der: Uint8Array): ParsedCertificate | null {
  const [outer] = parseDer(der);
  const [signed] = parseDer(outer?.bytes);
  const parts = parseDer(signed?.bytes).filter(({ tag }) => tag !== VERSION);
  const [, , issuer, validity, subject] = parts;
  const [from, until] = parseDer(validity?.bytes).map(parseTime);
  if (signed?.tag !== SEQUENCE || subject === undefined) return null;
  if (from === undefined || until === undefined) return null;
  const extensions = parts.find(({ tag }) => tag === EXTENSIONS);
  return {
    subject: formatName(subject),
    issuer: formatName(issuer),
    names: alternativeNames(parseDer(extensions?.bytes)[0]),
    fromMs: from,
    untilMs: until,
  };
}

/** Returns the consecutive DER elements in `bytes`, or none if the encoding is invalid. */
function parseDer(bytes: Uint8Array | undefined): readonly DerElement[] {
  const parts: DerElement[] = [];
  let at = 0;
  while (bytes !== undefined && at < bytes.length) {
    const tag = bytes[at] ?? 0;
    let length = bytes[at + 1] ?? 0;
    at += 2;
    if (length >= 0x80) {
      const digits = length & 0x7f;
      if (digits > 4) return [];
      length = 0;
      for (let i = 0; i < digits; i++) length = length * 256 + (bytes[at++] ?? 0);
    }
    if (at + length > bytes.length) return [];
    parts.push({ tag, bytes: bytes.subarray(at, at + length) });
    at += length;
  }
  return parts;
}

function formatName(name: DerElement | undefined): string {
  return parseDer(name?.bytes)
    .flatMap((set) => parseDer(set.bytes))
    .map((pair) => {
      const [type, value] = parseDer(pair.bytes);
      const id = toHex(type?.bytes ?? new Uint8Array());
      return `${NAME_PARTS[id] ?? id}=${decodeUtf8(value?.bytes ?? new Uint8Array())}`;
    })
    .join(', ');
}

function parseTime({ tag, bytes }: DerElement): number {
  const text = decodeUtf8(bytes);
  const year = tag === GENERALIZED_TIME ? 4 : 2;
  const digits = text.slice(year).match(/../g) ?? [];
  const [month, day, hour, minute, second] = digits.map(Number);
  // Two-digit years cover 1950 to 2049.
  const short = Number(text.slice(0, year));
  const full = year === 4 ? short : short + (short < 50 ? 2_000 : 1_900);
  return Date.UTC(full, (month ?? 1) - 1, day, hour, minute, second);
}

function alternativeNames(extensions: DerElement | undefined): readonly string[] {
  for (const extension of parseDer(extensions?.bytes)) {
    const fields = parseDer(extension.bytes);
    if (toHex(fields[0]?.bytes ?? new Uint8Array()) !== ALTERNATIVE_NAMES) continue;
    const [names] = parseDer(fields.at(-1)?.bytes);
    return parseDer(names?.bytes).map(alternativeName);
  }
  return [];
}

function alternativeName({ tag, bytes }: DerElement): string {
  if (tag !== 0x87) return decodeUtf8(bytes);
  if (bytes.length === 4) return bytes.join('.');
  return (toHex(bytes).match(/..../g) ?? []).map((part) => part.replace(/^0{1,3}/, '')).join(':');
}
