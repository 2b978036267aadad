/**
 * The envelope of every object in an archive: a header, then frames of at most 1 MiB of data each.
 *
 *     header   "CLVO" | version u8 | encrypted u8 | key ID (8) | salt (16) | CRC-32C u32
 *     frame    last-frame bit and length u32 | Brotli data, optionally encrypted | tag (16)
 *
 * Integers are big-endian. With a key, frames use AES-256-GCM, with a key that HKDF derives from
 * the salt and the frame number as the nonce. Without one, the tag is a truncated SHA-256. Either
 * tag covers the header, the object's name and the frame's number and length, so a renamed,
 * reordered or shortened object is detected. The header's own checksum distinguishes a wrong key
 * from a damaged key ID.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { announceAllocation, crc32c } from '@conclave/base';
import { type BackupKey, KEY_ID_BYTES, type Secret } from './backup-key.js';
import { ByteReader, type ObjectBody, ObjectError, type ObjectStore } from './object-store.js';

const MAGIC = 0x434c564f;
const VERSION = 1;
const VERSION_AT = 4;
const ENCRYPTED_AT = 5;
const KEY_ID_AT = 6;
const SALT_AT = KEY_ID_AT + KEY_ID_BYTES;
const CHECKSUM_AT = SALT_AT + 16;
const HEADER_BYTES = CHECKSUM_AT + 4;
const DATA_BYTES_MAX = 1024 * 1024;
/** Incompressible data grows slightly. */
const FRAME_BYTES_MAX = 2 * DATA_BYTES_MAX;
/** Compression, encryption and concatenation each copy a frame. */
const COPIES = 3;
const LENGTH_BYTES = 4;
const LAST_FRAME = 2 ** 31;
const TAG_BYTES = 16;
const CIPHER = 'aes-256-gcm';

/** Protects or verifies the frames of one object, in order. */
class FrameCipher {
  readonly #context: Buffer;
  readonly #key: Buffer | null;
  #frames = 0;

  constructor(name: string, header: Buffer, secret: Secret | null) {
    const salt = header.subarray(SALT_AT, CHECKSUM_AT);
    this.#context = Buffer.concat([header, Buffer.from(name)]);
    this.#key =
      secret && Buffer.from(hkdfSync('sha256', secret.bytes, salt, 'conclave backup object', 32));
  }

  seal(length: Buffer, data: Buffer): Buffer {
    const { nonce, associated } = this.#next(length);
    if (this.#key === null) return Buffer.concat([length, data, digest(associated, data)]);
    const cipher = createCipheriv(CIPHER, this.#key, nonce).setAAD(associated);
    return Buffer.concat([length, cipher.update(data), cipher.final(), cipher.getAuthTag()]);
  }

  /** Returns null if the tag does not match. */
  open(length: Buffer, data: Buffer, tag: Buffer): Buffer | null {
    const { nonce, associated } = this.#next(length);
    if (this.#key === null) return digest(associated, data).equals(tag) ? data : null;
    const decipher = createDecipheriv(CIPHER, this.#key, nonce).setAAD(associated).setAuthTag(tag);
    const plain = decipher.update(data);
    try {
      decipher.final();
      return plain;
    } catch {
      return null;
    }
  }

  #next(length: Buffer): { nonce: Buffer; associated: Buffer } {
    const nonce = Buffer.alloc(12);
    nonce.writeUInt32BE(this.#frames++, 8);
    return { nonce, associated: Buffer.concat([this.#context, nonce, length]) };
  }
}

function digest(associated: Buffer, data: Buffer): Buffer {
  return createHash('sha256').update(associated).update(data).digest().subarray(0, TAG_BYTES);
}

/** Copies each chunk of `data` before it requests the next, so the source may reuse its buffer. */
async function* sealStream(
  name: string,
  data: ObjectBody,
  key: BackupKey | null,
): AsyncIterable<Uint8Array> {
  const secret = key?.[0] ?? null;
  const header = encodeHeader(secret);
  const cipher = new FrameCipher(name, header, secret);
  const blockBytes = Math.min(DATA_BYTES_MAX, data instanceof Uint8Array ? data.length : Infinity);
  const reader = new ByteReader(data);
  try {
    yield header;
    for (let isLast = false; !isLast;) {
      const block = await reader.read(blockBytes);
      announceAllocation(COPIES * block.length);
      const compressed = await compress(block);
      isLast = await reader.isAtEnd();
      const length = Buffer.allocUnsafe(LENGTH_BYTES);
      length.writeUInt32BE(compressed.length + (isLast ? LAST_FRAME : 0));
      yield cipher.seal(length, compressed);
    }
  } finally {
    await reader.close();
  }
}

export function sealObject(
  name: string,
  data: ObjectBody,
  key: BackupKey | null,
): Promise<Uint8Array> {
  return concatenate(sealStream(name, data, key));
}

/** Yields only verified data. The object is complete only if the iteration ends without an `ObjectError`. */
export async function* openStream(
  name: string,
  sealed: ObjectBody,
  key: BackupKey | null,
): AsyncIterable<Uint8Array> {
  const reader = new ByteReader(sealed);
  const read = async (bytes: number): Promise<Buffer> => {
    const block = await reader.read(bytes);
    if (block.length < bytes) throw new ObjectError(name, 'truncated');
    return block;
  };
  try {
    const header = await read(HEADER_BYTES);
    const cipher = new FrameCipher(name, header, checkHeader(name, header, key));
    for (let isLast = false; !isLast;) {
      const length = await read(LENGTH_BYTES);
      const bytes = length.readUInt32BE() % LAST_FRAME;
      isLast = length.readUInt32BE() >= LAST_FRAME;
      if (bytes > FRAME_BYTES_MAX) throw new ObjectError(name, 'damaged', 'invalid frame length');
      announceAllocation(COPIES * bytes);
      const compressed = cipher.open(length, await read(bytes), await read(TAG_BYTES));
      const data = compressed && (await decompress(compressed, DATA_BYTES_MAX));
      if (data === null) throw new ObjectError(name, 'damaged', 'checksum mismatch');
      if (isLast && !(await reader.isAtEnd())) {
        throw new ObjectError(name, 'damaged', 'data after the last frame');
      }
      yield data;
    }
  } finally {
    await reader.close();
  }
}

export function openObject(
  name: string,
  sealed: ObjectBody,
  key: BackupKey | null,
): Promise<Uint8Array> {
  return concatenate(openStream(name, sealed, key));
}

/** Downloads and opens an object that fits in memory. */
export function readObject(
  store: ObjectStore,
  name: string,
  key: BackupKey | null,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  return openObject(name, store.read(name, signal), key);
}

/** Reads only the header. Throws `ObjectError` if none of the keys opens the object. */
export async function usesFirstKey(
  name: string,
  sealed: ObjectBody,
  key: BackupKey | null,
): Promise<boolean> {
  const reader = new ByteReader(sealed);
  try {
    const header = await reader.read(HEADER_BYTES);
    if (header.length < HEADER_BYTES) throw new ObjectError(name, 'truncated');
    return checkHeader(name, header, key) === (key?.[0] ?? null);
  } finally {
    await reader.close();
  }
}

function encodeHeader(secret: Secret | null): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32BE(MAGIC);
  header[VERSION_AT] = VERSION;
  if (secret !== null) {
    header[ENCRYPTED_AT] = 1;
    header.set(secret.id, KEY_ID_AT);
    header.set(randomBytes(CHECKSUM_AT - SALT_AT), SALT_AT);
  }
  header.writeUInt32BE(crc32c(header.subarray(0, CHECKSUM_AT)), CHECKSUM_AT);
  return header;
}

/** Returns the secret that the object was encrypted with, if any. */
function checkHeader(name: string, header: Buffer, key: BackupKey | null): Secret | null {
  const checksum = crc32c(header.subarray(0, CHECKSUM_AT));
  if (header.readUInt32BE() !== MAGIC || header.readUInt32BE(CHECKSUM_AT) !== checksum) {
    throw new ObjectError(name, 'damaged', 'invalid header');
  }
  if (header[VERSION_AT] !== VERSION) throw new ObjectError(name, 'newer-format');
  if (header[ENCRYPTED_AT] === 0) {
    if (key !== null) throw new ObjectError(name, 'not-encrypted');
    return null;
  }
  if (key === null) throw new ObjectError(name, 'key-required');
  const secret = key.find(({ id }) => id.equals(header.subarray(KEY_ID_AT, SALT_AT)));
  if (secret === undefined) throw new ObjectError(name, 'wrong-key');
  return secret;
}

async function concatenate(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return chunks.length === 1 ? (chunks[0] as Uint8Array) : Buffer.concat(chunks);
}

// Brotli on the thread pool. At a low quality it is several times as fast as Deflate.

const QUALITY = 1;
/** Each output chunk costs a round trip to the thread pool. */
const CHUNK_BYTES_MAX = 256 * 1024;

export function compress(data: Uint8Array): Promise<Buffer> {
  const options = {
    chunkSize: chunkBytes(data.length),
    params: { [constants.BROTLI_PARAM_QUALITY]: QUALITY },
  };
  return new Promise((resolve, reject) => {
    brotliCompress(data, options, (error, result) => (error ? reject(error) : resolve(result)));
  });
}

/** Returns null if the data is invalid or expands to more than `bytesMax`. */
export function decompress(data: Uint8Array, bytesMax: number): Promise<Buffer | null> {
  const options = { chunkSize: chunkBytes(8 * data.length), maxOutputLength: bytesMax };
  return new Promise((resolve) => {
    brotliDecompress(data, options, (error, result) => resolve(error ? null : result));
  });
}

function chunkBytes(expected: number): number {
  return Math.min(expected + constants.Z_MIN_CHUNK, CHUNK_BYTES_MAX);
}
