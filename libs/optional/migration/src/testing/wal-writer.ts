/** Writes WAL files in etcd's format. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '@conclave/base';
import { WalEntry, WalHardState, WalMetadata, WalRecord, WalSnapshot } from '@conclave/wire';
import { WalRecordType } from '../etcd-files/wal.js';

export class WalWriter {
  readonly directory: string;
  readonly #node: bigint;
  #sequence = -1;
  #crc = 0;
  #records: Buffer[] = [];
  #name = '';

  constructor(directory: string, node = 1n) {
    this.directory = directory;
    this.#node = node;
    fs.mkdirSync(directory, { recursive: true });
    this.cut(0);
  }

  /** The path of the current file. */
  get file(): string {
    return join(this.directory, this.#name);
  }

  entry(index: number, term: number, data: string | Uint8Array = '', type = 0): this {
    const entry = WalEntry.create({ index, term, type, data: Buffer.from(data) });
    return this.#add(WalRecordType.ENTRY, WalEntry.encode(entry));
  }

  state(term: number, commit: number): this {
    const state = WalHardState.create({ term, commit });
    return this.#add(WalRecordType.STATE, WalHardState.encode(state));
  }

  snapshot(index: number, term: number): this {
    const snapshot = WalSnapshot.create({ index, term });
    return this.#add(WalRecordType.SNAPSHOT, WalSnapshot.encode(snapshot));
  }

  /** Starts the next file. */
  cut(index: number, node = this.#node): this {
    if (this.#name !== '') this.write();
    const hex = (n: number): string => n.toString(16).padStart(16, '0');
    this.#name = `${hex(++this.#sequence)}-${hex(index)}.wal`;
    const before = WalRecord.create({ type: WalRecordType.CRC, crc: this.#crc });
    this.#records = [frame(WalRecord.encode(before))];
    const metadata = WalMetadata.create({ nodeID: node, clusterID: 7n });
    return this.#add(WalRecordType.METADATA, WalMetadata.encode(metadata));
  }

  /** Writes the current file with preallocated space at its end, as etcd does. */
  write(): this {
    fs.writeFileSync(this.file, Buffer.concat([...this.#records, Buffer.alloc(4_096)]));
    return this;
  }

  #add(type: number, data: Uint8Array): this {
    this.#crc = crc32c(data, this.#crc);
    this.#records.push(frame(WalRecord.encode({ type, crc: this.#crc, data })));
    return this;
  }
}

function frame(record: Uint8Array): Buffer {
  const padding = (8 - (record.length % 8)) % 8;
  const out = Buffer.alloc(8 + record.length + padding);
  out.writeUInt32LE(record.length, 0);
  if (padding > 0) out.writeUInt8(0x80 | padding, 7);
  out.set(record, 8);
  return out;
}
