/**
 * Loads a zstd implementation: the addon if it is installed, and otherwise Node's own.
 *
 * Node's zstd only keeps stored data readable. It creates a context and loads the dictionary for
 * every value, so it is not used to compress.
 */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { CompressedValue, type StoredValue } from '@conclave/base';
import { storageError } from '../storage-error.js';
import { compressionDictionary } from './compression-dictionary.js';

type ZstdAddon = typeof import('@toondepauw/node-zstd');

/** Decompresses and concatenates the parts. `length` is their total length after decompression. */
export type ZstdDecoder = (parts: readonly StoredValue[], length: number) => Promise<Buffer>;

/** Added in Node.js 22.15. */
interface NodeZstd {
  zstdCompressSync?(input: Uint8Array, options: zlib.ZlibOptions): Buffer;
  zstdDecompress(input: Uint8Array, options: zlib.ZlibOptions, done: zlib.CompressCallback): void;
}

/** Up to this size, decompressing costs the event loop less than a thread-pool task does. */
const INLINE_BYTES_MAX = 16 * 1024;
const REUSED_INPUT_BYTES = 512 * 1024;

const MAGIC_NUMBER = 0xfd2f_b528;
const SINGLE_SEGMENT_WITH_SIZE = 0xa0;
const LAST_RAW_BLOCK = 1;
const RAW_HEADER_BYTES = 12;
const RAW_BLOCK_BYTES_MAX = 128 * 1024;

/** `addon` is null if the decoder is Node's. Throws `missing-library` if neither is available. */
export function loadZstd(): { addon: ZstdAddon | null; decode: ZstdDecoder } {
  const dictionary = compressionDictionary();
  try {
    const addon = require('@toondepauw/node-zstd') as ZstdAddon;
    return { addon, decode: addonDecoder(addon, dictionary) };
  } catch (error) {
    const decode = nodeDecoder(dictionary);
    if (decode !== null) return { addon: null, decode };
    const message =
      `cannot load zstd: @toondepauw/node-zstd is not installed for ${process.platform}-${process.arch}, ` +
      `and Node.js ${process.versions.node} does not support zstd dictionaries; ` +
      'reinstall Conclave on this platform with its optional dependencies, ' +
      'or use Node.js 22.19, 24.6 or later';
    throw storageError('missing-library', message, error);
  }
}

/** Decodes all parts in one call. An uncompressed part is wrapped in frames with a raw block. */
function addonDecoder(addon: ZstdAddon, dictionary: Buffer): ZstdDecoder {
  const decoder = new addon.Decoder(dictionary);
  // At most one per concurrent call, and the engine limits those.
  const spareInputs: Buffer[] = [];
  return async (parts, length) => {
    const bytes = parts.reduce((sum, part) => sum + framedLength(part), 0);
    const isReused = length > INLINE_BYTES_MAX && bytes <= REUSED_INPUT_BYTES;
    const input = isReused
      ? (spareInputs.pop() ?? Buffer.allocUnsafeSlow(REUSED_INPUT_BYTES))
      : Buffer.allocUnsafe(bytes);
    let at = 0;
    for (const part of parts) at = writeFrames(input, at, part);
    if (length <= INLINE_BYTES_MAX) return decoder.decodeSync(input);
    const output = await decoder.decode(input.subarray(0, bytes));
    if (isReused) spareInputs.push(input);
    return output;
  };
}

function framedLength(part: StoredValue): number {
  if (part instanceof CompressedValue) return part.frame.length;
  return part.length + RAW_HEADER_BYTES * Math.ceil(part.length / RAW_BLOCK_BYTES_MAX);
}

/** Returns the offset after the frames. RFC 8878, section 3.1.1, defines their format. */
function writeFrames(out: Buffer, start: number, part: StoredValue): number {
  if (part instanceof CompressedValue) {
    out.set(part.frame, start);
    return start + part.frame.length;
  }
  let at = start;
  for (let from = 0; from < part.length; from += RAW_BLOCK_BYTES_MAX) {
    const size = Math.min(part.length - from, RAW_BLOCK_BYTES_MAX);
    at = out.writeUInt32LE(MAGIC_NUMBER, at);
    at = out.writeUInt8(SINGLE_SEGMENT_WITH_SIZE, at);
    at = out.writeUInt32LE(size, at);
    at = out.writeUIntLE((size << 3) | LAST_RAW_BLOCK, at, 3);
    out.set(size === part.length ? part : part.subarray(from, from + size), at);
    at += size;
  }
  return at;
}

function nodeDecoder(dictionary: Buffer): ZstdDecoder | null {
  const zstd = zlib as unknown as NodeZstd;
  // Before 22.19 and 24.6, Node.js ignores the option, and would report valid frames as corrupt.
  // If the option works, the dictionary itself compresses to a single match.
  const probe = zstd.zstdCompressSync?.(dictionary, { dictionary });
  if (probe === undefined || probe.length > dictionary.length / 10) return null;
  const decompress = promisify(zstd.zstdDecompress);
  return async (parts) => {
    // Node.js stops after the first of several concatenated frames.
    const values: Uint8Array[] = [];
    for (const part of parts) {
      const isCompressed = part instanceof CompressedValue;
      values.push(isCompressed ? await decompress(part.frame, { dictionary }) : part);
    }
    return Buffer.concat(values);
  };
}
