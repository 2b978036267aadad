/**
 * Loads a zstd implementation: the addon if it is installed, and otherwise Node's own.
 *
 * Node's zstd only keeps stored data readable. It creates a context and loads the dictionary for
 * every value, so it is not used to compress.
 */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { storageError } from '../storage-error.js';
import { compressionDictionary } from './compression-dictionary.js';

type ZstdAddon = typeof import('@toondepauw/node-zstd');

/** Decompresses frames into one buffer. `length` is their total length after decompression. */
export type ZstdDecoder = (
  frames: readonly Uint8Array[],
  length: number,
) => Buffer | Promise<Buffer>;

/** Added in Node.js 22.15. */
interface NodeZstd {
  zstdCompressSync?(input: Uint8Array, options: zlib.ZlibOptions): Buffer;
  zstdDecompress(input: Uint8Array, options: zlib.ZlibOptions, done: zlib.CompressCallback): void;
}

/** Up to this size, decompressing costs the event loop less than a thread-pool task does. */
const INLINE_BYTES_MAX = 16 * 1024;

/** `addon` is null if the decoder is Node's. Throws `missing-library` if neither is available. */
export function loadZstd(): { addon: ZstdAddon | null; decode: ZstdDecoder } {
  const dictionary = compressionDictionary();
  try {
    const addon = require('@toondepauw/node-zstd') as ZstdAddon;
    const decoder = new addon.Decoder(dictionary);
    const decode: ZstdDecoder = (frames, length) =>
      length <= INLINE_BYTES_MAX
        ? decoder.decodeSync(Buffer.concat(frames))
        : decoder.decode(Buffer.concat(frames));
    return { addon, decode };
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

function nodeDecoder(dictionary: Buffer): ZstdDecoder | null {
  const zstd = zlib as unknown as NodeZstd;
  // Before 22.19 and 24.6, Node.js ignores the option, and would report valid frames as corrupt.
  // If the option works, the dictionary itself compresses to a single match.
  const probe = zstd.zstdCompressSync?.(dictionary, { dictionary });
  if (probe === undefined || probe.length > dictionary.length / 10) return null;
  const decompress = promisify(zstd.zstdDecompress);
  return async (frames) => {
    // Node.js stops after the first of several concatenated frames.
    const values: Buffer[] = [];
    for (const frame of frames) values.push(await decompress(frame, { dictionary }));
    return Buffer.concat(values);
  };
}
