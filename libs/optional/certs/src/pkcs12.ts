/**
 * Writes a certificate and its key in the PKCS #12 format (RFC 7292), which browsers import.
 *
 * It uses Triple DES and HMAC-SHA-1, because older versions of macOS and Windows import nothing newer. The
 * key derivation is fast, so the password must be random. Forge's own `toPkcs12Asn1` accepts only RSA
 * keys, so this file assembles the bags, and Forge encodes, encrypts and derives the keys.
 */
import {
  X509Certificate,
  createHash,
  createHmac,
  createPrivateKey,
  randomBytes,
} from 'node:crypto';
import type { asn1 as Asn1 } from 'node-forge';
import type { CertificatePair } from './certificate.js';

const ITERATIONS = 2_048;
/** RFC 7292, appendix B.3. */
const MAC_KEY_ID = 3;
const SHA1_BYTES = 20;

/** `name` is the label that the browser shows. Forge represents bytes as binary strings. */
export async function createPkcs12(
  pair: CertificatePair,
  name: string,
  password: string,
): Promise<Buffer> {
  const { asn1, pki, pkcs12, util } = (await import('node-forge')).default;
  const { Class, Type } = asn1;
  const value = (type: Asn1.Type, content: string | Asn1.Asn1[]) =>
    asn1.create(Class.UNIVERSAL, type, Array.isArray(content), content);
  const sequence = (...parts: Asn1.Asn1[]) => value(Type.SEQUENCE, parts);
  const octets = (bytes: string) => value(Type.OCTETSTRING, bytes);
  const integer = (n: number) => value(Type.INTEGER, asn1.integerToDer(n).getBytes());
  const oid = (id: string) => value(Type.OID, asn1.oidToDer(pki.oids[id] as string).getBytes());
  const typed = (id: string, content: Asn1.Asn1, ...rest: Asn1.Asn1[]) =>
    sequence(oid(id), asn1.create(Class.CONTEXT_SPECIFIC, Type.NONE, true, [content]), ...rest);
  const der = (content: Asn1.Asn1) => asn1.toDer(content).getBytes();
  const data = (content: Asn1.Asn1) => typed('data', octets(der(content)));

  const { raw } = new X509Certificate(pair.certificate);
  const attributes = [
    sequence(oid('friendlyName'), value(Type.SET, [value(Type.BMPSTRING, name)])),
    sequence(
      oid('localKeyId'),
      value(Type.SET, [octets(createHash('sha1').update(raw).digest('binary'))]),
    ),
  ].sort((a, b) => (der(a) < der(b) ? -1 : 1));
  const bag = (id: string, content: Asn1.Asn1) =>
    data(sequence(typed(id, content, value(Type.SET, attributes))));
  const key = createPrivateKey(pair.key)
    .export({ format: 'der', type: 'pkcs8' })
    .toString('binary');
  const encryption = { algorithm: '3des', count: ITERATIONS } as const;
  const contents = sequence(
    bag('certBag', typed('x509Certificate', octets(raw.toString('binary')))),
    bag('pkcs8ShroudedKeyBag', pki.encryptPrivateKeyInfo(asn1.fromDer(key), password, encryption)),
  );

  const salt = randomBytes(8).toString('binary');
  const macKey = pkcs12.generateKey(
    password,
    util.createBuffer(salt),
    MAC_KEY_ID,
    ITERATIONS,
    SHA1_BYTES,
  );
  const mac = createHmac('sha1', Buffer.from(macKey.getBytes(), 'binary'))
    .update(der(contents), 'binary')
    .digest('binary');
  const digest = sequence(sequence(oid('sha1'), value(Type.NULL, '')), octets(mac));
  const macData = sequence(digest, octets(salt), integer(ITERATIONS));
  return Buffer.from(der(sequence(integer(3), data(contents), macData)), 'binary');
}
