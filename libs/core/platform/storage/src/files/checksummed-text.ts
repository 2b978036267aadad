/**
 * A human-readable, checksummed format for small files: one line of JSON that starts with the
 * format version, and one line with its CRC-32C.
 *
 *     {"format":1,"clusterId":"cdf818194e3a8c32", ...}
 *     crc32c 1a2b3c4d
 */
import { crc32c, encodeUtf8 } from '@conclave/base';
import { storageError } from '../storage-error.js';

export type Fields = Readonly<Record<string, string | number>>;

export function encodeChecksummed(format: number, fields: Fields): Uint8Array {
  const line = `${JSON.stringify({ format, ...fields })}\n`;
  return encodeUtf8(`${line}crc32c ${checksum(line)}\n`);
}

/** Returns the fields. Throws `corrupt` or `unknown-format`, with `what` in the message. */
export function decodeChecksummed(
  bytes: Uint8Array,
  format: number,
  what: string,
  formatMin = format,
): Fields {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  const end = text.indexOf('\n') + 1;
  if (end === 0 || text.slice(end) !== `crc32c ${checksum(text.slice(0, end))}\n`) {
    throw storageError('corrupt', `${what} is corrupt: its checksum does not match`);
  }
  const fields = JSON.parse(text.slice(0, end)) as Fields;
  const found = fields['format'];
  if (typeof found !== 'number' || found < formatMin || found > format) {
    throw storageError(
      'unknown-format',
      `${what} has unsupported format ${found}; this build supports ${format}`,
    );
  }
  return fields;
}

function checksum(line: string): string {
  return crc32c(Buffer.from(line, 'latin1')).toString(16).padStart(8, '0');
}
