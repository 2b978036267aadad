/** Hashes of this package's rows. */
import { type EngineReader, type EngineRow, crc32c } from '@conclave/base';
import { Lease } from '@conclave/wire';
import { RowKind, scanRows } from './rows.js';

/** Returns the CRC-32C of each row's lengths, key and value, in the given order. */
export function hashRows(rows: readonly EngineRow[], crc = 0): number {
  const lengths = new Uint8Array(8);
  const view = new DataView(lengths.buffer);
  for (const { key, value } of rows) {
    view.setUint32(0, key.length);
    view.setUint32(4, value.length);
    crc = crc32c(value, crc32c(key, crc32c(lengths, crc)));
  }
  return crc;
}

/** The state that clients write and HashKV does not cover. */
const TABLES: ReadonlyMap<number, string> = new Map([
  [RowKind.LEASE, 'leases'],
  [RowKind.AUTH, 'authentication settings'],
  [RowKind.USER, 'users'],
  [RowKind.ROLE, 'roles'],
  [RowKind.QUOTA, 'quotas'],
  [RowKind.REVOCATIONS, 'revoked certificates'],
  [RowKind.V2_NODE, 'v2 keys'],
]);

/** A hash for each table, by its name for people. */
export type TableHashes = Readonly<Record<string, number>>;

/** Omits the checkpoints of leases, which a continuous backup uploads only with the next change. */
export function hashTables(
  reader: EngineReader,
  done: (failure: string | null, hashes: TableHashes) => void,
): void {
  const hashes = Object.fromEntries([...TABLES.values()].map((name) => [name, 0]));
  const visit = (kind: number, { key, value }: EngineRow): null => {
    const name = TABLES.get(kind) as string;
    if (kind === RowKind.LEASE)
      value = Lease.encode(Lease.create({ TTL: Lease.decode(value).TTL }));
    hashes[name] = hashRows([{ key, value }], hashes[name]);
    return null;
  };
  scanRows(reader, [...TABLES.keys()], visit, (failure) => done(failure, hashes));
}
