/**
 * Packs a Helm chart as `helm package` does, so that a release needs only Node.js. The archive is
 * reproducible, because it records no times or owners.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { gzipSync } from 'node:zlib';

const BLOCK_BYTES = 512;
const NAME_BYTES_MAX = 100;

/** Symbolic links are replaced by the files that they point to. */
export function chartArchive(directory: string, chartName: string): Buffer {
  const blocks = fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => fs.statSync(path.join(directory, file)).isFile())
    .map((file) => file.replaceAll(path.sep, '/'))
    .sort()
    .flatMap((file) => {
      const content = fs.readFileSync(path.join(directory, file));
      const padding = Buffer.alloc((BLOCK_BYTES - (content.length % BLOCK_BYTES)) % BLOCK_BYTES);
      return [tarHeader(`${chartName}/${file}`, content.length), content, padding];
    });
  return gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)]), { level: 9 });
}

/** The header of a regular file in the POSIX ustar format. */
function tarHeader(name: string, size: number): Buffer {
  if (Buffer.byteLength(name) > NAME_BYTES_MAX) {
    throw new Error(`the path ${name} is longer than ${NAME_BYTES_MAX} bytes`);
  }
  const octal = (value: number, bytes: number): string =>
    `${value.toString(8).padStart(bytes - 1, '0')}\0`;
  const [mode, owner, time] = [octal(0o644, 8), octal(0, 8), octal(0, 12)];
  const header = Buffer.alloc(BLOCK_BYTES);
  header.write(name, 0);
  header.write(mode + owner + owner + octal(size, 12) + time, 100);
  // The checksum is computed with spaces in its own field. The file type follows it.
  header.write(`${' '.repeat(8)}0`, 148);
  header.write('ustar\x0000', 257);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  header.write(octal(checksum, 7), 148);
  return header;
}
