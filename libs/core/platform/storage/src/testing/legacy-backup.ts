/** Builds backups in the legacy format 1, to test their reader. */
import { createHash } from 'node:crypto';
import { type EngineRow, crc32c } from '@conclave/base';
import type { BackupHeader } from '@conclave/snapshot';

const BLOCK_BYTES = 512;

/** The result includes the trailing SHA-256. */
export function legacyBackup(head: BackupHeader, rows: readonly EngineRow[]): Buffer {
  const json = Buffer.from(JSON.stringify(head));
  const sizes = Buffer.alloc(8);
  sizes.writeUInt32BE(1, 0);
  sizes.writeUInt32BE(json.length, 4);
  const start = summed(Buffer.concat([Buffer.from('conclave-backup\n'), sizes, json]));
  const stream = Buffer.concat(
    rows.flatMap(({ key, value }) => [varint(key.length), key, varint(value.length), value]),
  );
  const numbers = Buffer.alloc(BLOCK_BYTES - 20 - 4);
  numbers.writeBigUInt64BE(BigInt(rows.length), 0);
  numbers.writeBigUInt64BE(BigInt(stream.length), 8);
  numbers.writeBigUInt64BE(BigInt(rows.length), 16);
  numbers.writeUInt32BE(crc32c(stream), 24);
  const end = summed(Buffer.concat([Buffer.from('conclave-backup-end\n'), numbers]));
  const used = (start.length + stream.length) % BLOCK_BYTES;
  const zeros = Buffer.alloc(used === 0 ? 0 : BLOCK_BYTES - used);
  const whole = Buffer.concat([start, stream, zeros, end]);
  return Buffer.concat([whole, createHash('sha256').update(whole).digest()]);
}

function summed(bytes: Buffer): Buffer {
  const crc = Buffer.alloc(4);
  crc.writeUInt32BE(crc32c(bytes));
  return Buffer.concat([bytes, crc]);
}

function varint(n: number): Buffer {
  return n < 128 ? Buffer.from([n]) : Buffer.from([(n & 127) | 128, n >> 7]);
}
