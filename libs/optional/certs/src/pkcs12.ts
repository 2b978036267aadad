/**
 * Writes a certificate and its key in the PKCS #12 format (RFC 7292), which browsers import.
 *
 * It uses Triple DES and HMAC-SHA-1, because older versions of macOS and Windows import nothing newer. The
 * key derivation is fast, so the password must be random.
 */
import {
  X509Certificate,
  createCipheriv,
  createHash,
  createHmac,
  createPrivateKey,
  randomBytes,
} from 'node:crypto';
import type { CertificatePair } from './certificate.js';

const ITERATIONS = 2_048;
const SHA1_BLOCK_BYTES = 64;
/** The purposes of derived bytes (RFC 7292, appendix B.3). */
const Purpose = { KEY: 1, IV: 2, MAC: 3 } as const;

function der(tag: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const length = [];
  for (let rest = body.length; rest > 0; rest >>>= 8) length.unshift(rest & 0xff);
  const header = body.length < 0x80 ? [body.length] : [0x80 | length.length, ...length];
  return Buffer.concat([Buffer.of(tag, ...header), body]);
}

const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts);
const set = (...parts: Buffer[]): Buffer => der(0x31, ...parts);
const octets = (bytes: Buffer): Buffer => der(0x04, bytes);
const explicit = (value: Buffer): Buffer => der(0xa0, value);
const oid = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'));
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

const DATA = oid('2a864886f70d010701');
const FRIENDLY_NAME = oid('2a864886f70d010914');
const LOCAL_KEY_ID = oid('2a864886f70d010915');
const X509_CERTIFICATE = oid('2a864886f70d01091601');
const SHA1_AND_TRIPLE_DES = oid('2a864886f70d010c0103');
const SHROUDED_KEY_BAG = oid('2a864886f70d010c0a0102');
const CERTIFICATE_BAG = oid('2a864886f70d010c0a0103');
const SHA1 = sequence(oid('2b0e03021a'), der(0x05));
const VERSION = der(0x02, Buffer.of(3));
const ITERATION_COUNT = der(0x02, Buffer.of(ITERATIONS >> 8, ITERATIONS & 0xff));

/** `name` is the label that the browser shows. */
export function createPkcs12(pair: CertificatePair, name: string, password: string): Buffer {
  const { raw } = new X509Certificate(pair.certificate);
  const attributes = set(
    ...[
      sequence(FRIENDLY_NAME, set(der(0x1e, utf16(name)))),
      sequence(LOCAL_KEY_ID, set(octets(sha1(raw)))),
    ].sort(Buffer.compare),
  );
  const data = (content: Buffer): Buffer => sequence(DATA, explicit(octets(content)));
  const bag = (type: Buffer, value: Buffer): Buffer =>
    data(sequence(sequence(type, explicit(value), attributes)));
  const contents = sequence(
    bag(CERTIFICATE_BAG, sequence(X509_CERTIFICATE, explicit(octets(raw)))),
    bag(SHROUDED_KEY_BAG, encryptKey(pair.key, password)),
  );
  const salt = randomBytes(8);
  const macKey = derive(password, salt, Purpose.MAC, 20);
  const mac = createHmac('sha1', macKey).update(contents).digest();
  const macData = sequence(sequence(SHA1, octets(mac)), octets(salt), ITERATION_COUNT);
  return sequence(VERSION, data(contents), macData);
}

function encryptKey(pem: string, password: string): Buffer {
  const salt = randomBytes(8);
  const key = derive(password, salt, Purpose.KEY, 24);
  const cipher = createCipheriv('des-ede3-cbc', key, derive(password, salt, Purpose.IV, 8));
  const plain = createPrivateKey(pem).export({ format: 'der', type: 'pkcs8' });
  const algorithm = sequence(SHA1_AND_TRIPLE_DES, sequence(octets(salt), ITERATION_COUNT));
  return sequence(algorithm, octets(Buffer.concat([cipher.update(plain), cipher.final()])));
}

function sha1(bytes: Buffer): Buffer {
  return createHash('sha1').update(bytes).digest();
}

/** The key derivation of RFC 7292, appendix B.2, which Node.js does not expose. */
function derive(password: string, salt: Buffer, purpose: number, length: number): Buffer {
  const repeat = (bytes: Buffer): Buffer =>
    Buffer.alloc(Math.ceil(bytes.length / SHA1_BLOCK_BYTES) * SHA1_BLOCK_BYTES, bytes);
  const input = Buffer.concat([repeat(salt), repeat(utf16(`${password}\0`))]);
  let output = Buffer.alloc(0);
  while (output.length < length) {
    let hash: Buffer = Buffer.concat([Buffer.alloc(SHA1_BLOCK_BYTES, purpose), input]);
    for (let i = 0; i < ITERATIONS; i++) hash = sha1(hash);
    output = Buffer.concat([output, hash]);
    // Add the repeated hash plus 1 to each block of the input, as big-endian numbers.
    const addend = repeat(hash);
    for (let block = 0; block < input.length; block += SHA1_BLOCK_BYTES) {
      for (let i = SHA1_BLOCK_BYTES - 1, carry = 1; i >= 0; i--) {
        const sum = input.readUInt8(block + i) + addend.readUInt8(i) + carry;
        input[block + i] = sum & 0xff;
        carry = sum >> 8;
      }
    }
  }
  return output.subarray(0, length);
}
