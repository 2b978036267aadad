// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  EMPTY_BYTES,
} from '@conclave/base';
import {
  allocate,
} from '../protobuf/allocate.js';
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  Reader,
  type FieldNames,
} from '../protobuf/reader.js';
import {
  checkEnd,
  sizeBytes,
  sizeNumber,
  sizeUint32,
  writeBytes,
  writeNumber,
  writeUint32,
} from '../protobuf/writer.js';

/** `walpb.WalRecord` */
export interface WalRecord {
  type: number;
  crc: number;
  data: Uint8Array;
}

const WalRecordFields: FieldNames = new Map([
  [1, 'Type'],
  [2, 'Crc'],
  [3, 'Data'],
]);

export function newWalRecord(): WalRecord {
  return {
    type: 0,
    crc: 0,
    data: EMPTY_BYTES,
  };
}

export function sizeWalRecord(m: WalRecord): number {
  let n = 0;
  if (m.type !== 0) {
    n += 1 + sizeNumber(m.type);
  }
  if (m.crc !== 0) {
    n += 1 + sizeUint32(m.crc);
  }
  if (m.data.length !== 0) {
    n += 1 + sizeBytes(m.data);
  }
  return n;
}

export function writeWalRecord(m: WalRecord, out: Uint8Array, at: number): number {
  if (m.type !== 0) {
    out[at++] = 8;
    at = writeNumber(m.type, out, at);
  }
  if (m.crc !== 0) {
    out[at++] = 16;
    at = writeUint32(m.crc, out, at);
  }
  if (m.data.length !== 0) {
    out[at++] = 26;
    at = writeBytes(m.data, out, at);
  }
  return at;
}

export function mergeWalRecord(r: Reader, m: WalRecord): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.type = r.int64Number();
        break;
      }
      case 16: {
        m.crc = r.uint32();
        break;
      }
      case 26: {
        m.data = r.view();
        break;
      }
      default:
        r.other(tag, 'WalRecord', WalRecordFields);
    }
  }
}

export const WalRecord: Codec<WalRecord> = {
  typeName: 'walpb.WalRecord',
  create(fields) {
    const m = newWalRecord();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalRecord(m);
  },
  write(m, out, at) {
    return writeWalRecord(m, out, at);
  },
  encode(m) {
    const size = sizeWalRecord(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalRecord(m, out, 0), size);
    return out;
  },
  merge: mergeWalRecord,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalRecord();
    mergeWalRecord(r, m);
    return m;
  },
};

/** `walpb.WalMetadata` */
export interface WalMetadata {
  nodeID: bigint;
  clusterID: bigint;
}
export const WalMetadata: Codec<WalMetadata> = /* @__PURE__ */ tableCodec('walpb.WalMetadata', 'nodeID:L1 clusterID:L2');

/** `walpb.WalEntry` */
export interface WalEntry {
  type: number;
  term: number;
  index: number;
  data: Uint8Array;
}

const WalEntryFields: FieldNames = new Map([
  [1, 'Type'],
  [2, 'Term'],
  [3, 'Index'],
  [4, 'Data'],
]);

export function newWalEntry(): WalEntry {
  return {
    type: 0,
    term: 0,
    index: 0,
    data: EMPTY_BYTES,
  };
}

export function sizeWalEntry(m: WalEntry): number {
  let n = 0;
  if (m.type !== 0) {
    n += 1 + sizeUint32(m.type);
  }
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  if (m.data.length !== 0) {
    n += 1 + sizeBytes(m.data);
  }
  return n;
}

export function writeWalEntry(m: WalEntry, out: Uint8Array, at: number): number {
  if (m.type !== 0) {
    out[at++] = 8;
    at = writeUint32(m.type, out, at);
  }
  if (m.term !== 0) {
    out[at++] = 16;
    at = writeNumber(m.term, out, at);
  }
  if (m.index !== 0) {
    out[at++] = 24;
    at = writeNumber(m.index, out, at);
  }
  if (m.data.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.data, out, at);
  }
  return at;
}

export function mergeWalEntry(r: Reader, m: WalEntry): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.type = r.uint32();
        break;
      }
      case 16: {
        m.term = r.uint64Number();
        break;
      }
      case 24: {
        m.index = r.uint64Number();
        break;
      }
      case 34: {
        m.data = r.view();
        break;
      }
      default:
        r.other(tag, 'WalEntry', WalEntryFields);
    }
  }
}

export const WalEntry: Codec<WalEntry> = {
  typeName: 'walpb.WalEntry',
  create(fields) {
    const m = newWalEntry();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalEntry(m);
  },
  write(m, out, at) {
    return writeWalEntry(m, out, at);
  },
  encode(m) {
    const size = sizeWalEntry(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalEntry(m, out, 0), size);
    return out;
  },
  merge: mergeWalEntry,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalEntry();
    mergeWalEntry(r, m);
    return m;
  },
};

/** `walpb.WalHardState` */
export interface WalHardState {
  term: number;
  vote: bigint;
  commit: number;
}
export const WalHardState: Codec<WalHardState> = /* @__PURE__ */ tableCodec('walpb.WalHardState', 'term:N1 vote:L2 commit:N3');

/** `walpb.WalSnapshot` */
export interface WalSnapshot {
  index: number;
  term: number;
}
export const WalSnapshot: Codec<WalSnapshot> = /* @__PURE__ */ tableCodec('walpb.WalSnapshot', 'index:N1 term:N2');

/** `walpb.WalConfChange` */
export interface WalConfChange {
  ID: bigint;
  type: number;
  nodeID: bigint;
  context: Uint8Array;
}
export const WalConfChange: Codec<WalConfChange> = /* @__PURE__ */ tableCodec('walpb.WalConfChange', 'ID:L1 type:u2 nodeID:L3 context:b4');

/** `walpb.EtcdSnapFile` */
export interface EtcdSnapFile {
  crc: number;
  data: Uint8Array;
}
export const EtcdSnapFile: Codec<EtcdSnapFile> = /* @__PURE__ */ tableCodec('walpb.EtcdSnapFile', 'crc:u1 data:b2');

/** `walpb.EtcdSnapshot` */
export interface EtcdSnapshot {
  data: Uint8Array;
  metadata: EtcdSnapshotMeta | null;
}
export const EtcdSnapshot: Codec<EtcdSnapshot> = /* @__PURE__ */ tableCodec('walpb.EtcdSnapshot', 'data:b1 metadata:m2', () => [EtcdSnapshotMeta]);

/** `walpb.EtcdSnapshotMeta` */
export interface EtcdSnapshotMeta {
  confState: EtcdConfState | null;
  index: number;
  term: number;
}
export const EtcdSnapshotMeta: Codec<EtcdSnapshotMeta> = /* @__PURE__ */ tableCodec('walpb.EtcdSnapshotMeta', 'confState:m1 index:N2 term:N3', () => [EtcdConfState]);

/** `walpb.EtcdConfState` */
export interface EtcdConfState {
  voters: bigint[];
}
export const EtcdConfState: Codec<EtcdConfState> = /* @__PURE__ */ tableCodec('walpb.EtcdConfState', 'voters:L*1');
