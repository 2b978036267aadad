/** The key types and signature algorithms that Go accepts. OpenSSL verifies the signatures. */
import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';

import { DerReader, Tag, unsigned } from './der.js';
import type { Certificate } from './certificate.js';

const RSA_KEY = '06092a864886f70d0101010500';
const RSA_BITS = { min: 1_024, max: 8_192 };
const OTHER_KEYS: ReadonlySet<string> = new Set([
  '06072a8648ce3d020106052b81040021', // P-224
  '06072a8648ce3d020106082a8648ce3d030107', // P-256
  '06072a8648ce3d020106052b81040022', // P-384
  '06072a8648ce3d020106052b81040023', // P-521
  '06032b6570', // Ed25519
]);

const SIGNATURES: ReadonlySet<string> = new Set([
  // RSA PKCS #1 v1.5 and ECDSA, each with SHA-256, SHA-384 and SHA-512
  ...['0b', '0c', '0d'].map((hash) => `2a864886f70d0101${hash}`),
  ...['02', '03', '04'].map((hash) => `2a8648ce3d0403${hash}`),
  '2b6570', // Ed25519
]);
const RSA_PSS = '2a864886f70d01010a';
/** The digest size of SHA-256, SHA-384 and SHA-512. */
const PSS_SALT_BYTES: ReadonlyMap<string, bigint> = new Map([
  ['608648016503040201', 32n],
  ['608648016503040202', 48n],
  ['608648016503040203', 64n],
]);

/** Importing a key costs more than verifying with it, and trust anchors are long-lived. */
const keys = new WeakMap<Certificate, KeyObject>();

export function hasSupportedKey({ publicKey }: Certificate): boolean {
  try {
    const info = new DerReader(publicKey).enter();
    const algorithm = info.next(Tag.SEQUENCE).content.toString('hex');
    if (algorithm !== RSA_KEY) return OTHER_KEYS.has(algorithm);
    const key = new DerReader(info.next(Tag.BIT_STRING).content.subarray(1)).enter();
    const bits = unsigned(key.next(Tag.INTEGER).content).toString(2).length;
    const exponent = unsigned(key.next(Tag.INTEGER).content);
    return bits >= RSA_BITS.min && bits <= RSA_BITS.max && exponent > 1n && exponent < 2n ** 31n;
  } catch {
    return false;
  }
}

/** False for MD5, SHA-1, SHA-224 and every unknown algorithm. */
export function hasSecureSignature({ signatureAlgorithm }: Certificate): boolean {
  try {
    const algorithm = new DerReader(signatureAlgorithm);
    const oid = algorithm.oid();
    if (oid !== RSA_PSS) return SIGNATURES.has(oid);
    const parameters = algorithm.enter();
    const hash = parameters.enter(Tag.CONSTRUCTED).enter().oid();
    const maskGeneration = parameters.enter(Tag.CONSTRUCTED + 1).enter();
    maskGeneration.oid();
    const salt = unsigned(parameters.enter(Tag.CONSTRUCTED + 2).next(Tag.INTEGER).content);
    return maskGeneration.enter().oid() === hash && salt === PSS_SALT_BYTES.get(hash);
  } catch {
    return false;
  }
}

export function isSignedBy(certificate: Certificate, issuer: Certificate): boolean {
  if (!hasSupportedKey(issuer)) return false;
  try {
    const key =
      keys.get(issuer) ?? createPublicKey({ key: issuer.publicKey, format: 'der', type: 'spki' });
    keys.set(issuer, key);
    // The constructor tries PEM first, and would find a certificate embedded in a field of this one.
    const parsed = new X509Certificate(certificate.raw);
    return parsed.raw.equals(certificate.raw) && parsed.verify(key);
  } catch {
    return false;
  }
}
