/** Brotli on the thread pool. At a low quality it is several times as fast as Deflate. */
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';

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
