/** Encodes certificates for tests directly, so that they are fast to make and can be invalid. */
import { constants, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';

import { encodeDer as der, encodePem, Tag } from '../x509/der.js';

export interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export interface Template {
  name: string;
  /** Defaults to the name of the issuer. */
  issuerName?: string;
  key: KeyPair;
  serial: number;
  version: 1 | 3;
  /** Days from now. */
  validity: readonly [from: number, to: number];
  hash: 'sha1' | 'sha224' | 'sha256' | 'sha384';
  /** If the issuer has an RSA key, it signs with RSA-PSS and a salt of this length. */
  pssSaltBytes?: number;
  /** By object identifier in hexadecimal. */
  extensions: Map<string, { readonly value: Buffer; readonly isCritical: boolean }>;
}

const ECDSA = { sha1: '01', sha224: '0301', sha256: '0302', sha384: '0303' };
const RSA = { sha1: '05', sha224: '0e', sha256: '0b', sha384: '0c' };
const NULL = Buffer.from([5, 0]);

export const sequence = (...parts: readonly Buffer[]): Buffer => der(Tag.SEQUENCE, ...parts);
export const oid = (hex: string): Buffer => der(Tag.OID, Buffer.from(hex, 'hex'));
export const TRUE = der(Tag.BOOLEAN, Buffer.from([0xff]));

export function integer(value: number, tag: number = Tag.INTEGER): Buffer {
  let size = 1;
  while (Math.abs(value) >= 2 ** (8 * size - 1)) size++;
  const content = Buffer.alloc(size);
  content.writeIntBE(value, 0, size);
  return der(tag, content);
}

export function ecKey(namedCurve = 'P-256'): KeyPair {
  return generateKeyPairSync('ec', { namedCurve });
}

export function distinguishedName(commonName: string): Buffer {
  return sequence(der(Tag.SET, sequence(oid('550403'), der(Tag.UTF8_STRING, commonName))));
}

function time(days: number): Buffer {
  const iso = new Date(Date.now() + days * 86_400_000).toISOString();
  return der(Tag.UTC_TIME, `${iso.replace(/\D/g, '').slice(2, 14)}Z`);
}

/** Signs the structure that `fields` returns for the signature algorithm. */
function signed(
  { hash, pssSaltBytes }: Pick<Template, 'hash' | 'pssSaltBytes'>,
  key: KeyObject,
  fields: (algorithm: Buffer) => Buffer[],
): Buffer {
  const type = key.asymmetricKeyType;
  const isPss = type === 'rsa' && pssSaltBytes !== undefined;
  let algorithm = sequence(oid(`2a8648ce3d04${ECDSA[hash]}`));
  if (type === 'ed25519') algorithm = sequence(oid('2b6570'));
  if (type === 'rsa') algorithm = sequence(oid(`2a864886f70d0101${RSA[hash]}`), NULL);
  if (isPss) {
    const sha256 = sequence(oid('608648016503040201'), NULL);
    const parameters = [sha256, sequence(oid('2a864886f70d010108'), sha256), integer(pssSaltBytes)];
    const tagged = parameters.map((each, i) => der(Tag.CONSTRUCTED + i, each));
    algorithm = sequence(oid('2a864886f70d01010a'), sequence(...tagged));
  }
  const body = sequence(...fields(algorithm));
  const signature = isPss
    ? sign('sha256', body, {
        key,
        padding: constants.RSA_PKCS1_PSS_PADDING,
        saltLength: pssSaltBytes,
      })
    : sign(type === 'ed25519' ? null : hash, body, key);
  return sequence(body, algorithm, der(Tag.BIT_STRING, '\0', signature));
}

/** Returns the certificate in PEM. */
export function issue(subject: Template, issuer: Pick<Template, 'name' | 'key'>): string {
  const extensions = [...subject.extensions].map(([id, { value, isCritical }]) =>
    sequence(oid(id), ...(isCritical ? [TRUE] : []), der(Tag.OCTET_STRING, value)),
  );
  const isV3 = subject.version === 3;
  const certificate = signed(subject, issuer.key.privateKey, (algorithm) => [
    ...(isV3 ? [der(Tag.CONSTRUCTED, integer(2))] : []),
    integer(subject.serial),
    algorithm,
    distinguishedName(subject.issuerName ?? issuer.name),
    sequence(...subject.validity.map(time)),
    distinguishedName(subject.name),
    subject.key.publicKey.export({ type: 'spki', format: 'der' }),
    ...(isV3 && extensions.length > 0 ? [der(Tag.CONSTRUCTED + 3, sequence(...extensions))] : []),
  ]);
  return encodePem('CERTIFICATE', certificate);
}

/** Returns a revocation list in DER, signed by a key that nothing trusts. */
export function revocationList(serials: readonly number[]): Buffer {
  return signed({ hash: 'sha256' }, ecKey().privateKey, (algorithm) => [
    integer(1),
    algorithm,
    distinguishedName('revocations'),
    time(-1),
    time(1),
    sequence(...serials.map((serial) => sequence(integer(serial), time(-1)))),
  ]);
}
