// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { EMPTY_BYTES } from '@conclave/base';
import { allocate } from '../protobuf/allocate.js';
import type { Codec } from '../protobuf/codec.js';
import { type FieldNames, Reader } from '../protobuf/reader.js';
import { Sizes, checkEnd, sizeBigint, sizeBytes, sizeNumber, sizePackedBigint, sizeUint32, writeBigint, writeBytes, writeNumber, writePackedBigint, writeUint32 } from '../protobuf/writer.js';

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

export function writeWalRecord(
  m: WalRecord,
  out: Uint8Array,
  at: number,
): number {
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

const WalMetadataFields: FieldNames = new Map([
  [1, 'Node_ID'],
  [2, 'Cluster_ID'],
]);

export function newWalMetadata(): WalMetadata {
  return {
    nodeID: 0n,
    clusterID: 0n,
  };
}

export function sizeWalMetadata(m: WalMetadata): number {
  let n = 0;
  if (m.nodeID !== 0n) {
    n += 1 + sizeBigint(m.nodeID);
  }
  if (m.clusterID !== 0n) {
    n += 1 + sizeBigint(m.clusterID);
  }
  return n;
}

export function writeWalMetadata(
  m: WalMetadata,
  out: Uint8Array,
  at: number,
): number {
  if (m.nodeID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.nodeID, out, at);
  }
  if (m.clusterID !== 0n) {
    out[at++] = 16;
    at = writeBigint(m.clusterID, out, at);
  }
  return at;
}

export function mergeWalMetadata(r: Reader, m: WalMetadata): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.nodeID = r.uint64();
        break;
      }
      case 16: {
        m.clusterID = r.uint64();
        break;
      }
      default:
        r.other(tag, 'WalMetadata', WalMetadataFields);
    }
  }
}

export const WalMetadata: Codec<WalMetadata> = {
  typeName: 'walpb.WalMetadata',
  create(fields) {
    const m = newWalMetadata();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalMetadata(m);
  },
  write(m, out, at) {
    return writeWalMetadata(m, out, at);
  },
  encode(m) {
    const size = sizeWalMetadata(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalMetadata(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalMetadata();
    mergeWalMetadata(r, m);
    return m;
  },
};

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

export function writeWalEntry(
  m: WalEntry,
  out: Uint8Array,
  at: number,
): number {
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

const WalHardStateFields: FieldNames = new Map([
  [1, 'Term'],
  [2, 'Vote'],
  [3, 'Commit'],
]);

export function newWalHardState(): WalHardState {
  return {
    term: 0,
    vote: 0n,
    commit: 0,
  };
}

export function sizeWalHardState(m: WalHardState): number {
  let n = 0;
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  if (m.vote !== 0n) {
    n += 1 + sizeBigint(m.vote);
  }
  if (m.commit !== 0) {
    n += 1 + sizeNumber(m.commit);
  }
  return n;
}

export function writeWalHardState(
  m: WalHardState,
  out: Uint8Array,
  at: number,
): number {
  if (m.term !== 0) {
    out[at++] = 8;
    at = writeNumber(m.term, out, at);
  }
  if (m.vote !== 0n) {
    out[at++] = 16;
    at = writeBigint(m.vote, out, at);
  }
  if (m.commit !== 0) {
    out[at++] = 24;
    at = writeNumber(m.commit, out, at);
  }
  return at;
}

export function mergeWalHardState(r: Reader, m: WalHardState): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.term = r.uint64Number();
        break;
      }
      case 16: {
        m.vote = r.uint64();
        break;
      }
      case 24: {
        m.commit = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'WalHardState', WalHardStateFields);
    }
  }
}

export const WalHardState: Codec<WalHardState> = {
  typeName: 'walpb.WalHardState',
  create(fields) {
    const m = newWalHardState();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalHardState(m);
  },
  write(m, out, at) {
    return writeWalHardState(m, out, at);
  },
  encode(m) {
    const size = sizeWalHardState(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalHardState(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalHardState();
    mergeWalHardState(r, m);
    return m;
  },
};

/** `walpb.WalSnapshot` */
export interface WalSnapshot {
  index: number;
  term: number;
}

const WalSnapshotFields: FieldNames = new Map([
  [1, 'Index'],
  [2, 'Term'],
]);

export function newWalSnapshot(): WalSnapshot {
  return {
    index: 0,
    term: 0,
  };
}

export function sizeWalSnapshot(m: WalSnapshot): number {
  let n = 0;
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  return n;
}

export function writeWalSnapshot(
  m: WalSnapshot,
  out: Uint8Array,
  at: number,
): number {
  if (m.index !== 0) {
    out[at++] = 8;
    at = writeNumber(m.index, out, at);
  }
  if (m.term !== 0) {
    out[at++] = 16;
    at = writeNumber(m.term, out, at);
  }
  return at;
}

export function mergeWalSnapshot(r: Reader, m: WalSnapshot): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.index = r.uint64Number();
        break;
      }
      case 16: {
        m.term = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'WalSnapshot', WalSnapshotFields);
    }
  }
}

export const WalSnapshot: Codec<WalSnapshot> = {
  typeName: 'walpb.WalSnapshot',
  create(fields) {
    const m = newWalSnapshot();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalSnapshot(m);
  },
  write(m, out, at) {
    return writeWalSnapshot(m, out, at);
  },
  encode(m) {
    const size = sizeWalSnapshot(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalSnapshot(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalSnapshot();
    mergeWalSnapshot(r, m);
    return m;
  },
};

/** `walpb.WalConfChange` */
export interface WalConfChange {
  ID: bigint;
  type: number;
  nodeID: bigint;
  context: Uint8Array;
}

const WalConfChangeFields: FieldNames = new Map([
  [1, 'ID'],
  [2, 'Type'],
  [3, 'Node_ID'],
  [4, 'Context'],
]);

export function newWalConfChange(): WalConfChange {
  return {
    ID: 0n,
    type: 0,
    nodeID: 0n,
    context: EMPTY_BYTES,
  };
}

export function sizeWalConfChange(m: WalConfChange): number {
  let n = 0;
  if (m.ID !== 0n) {
    n += 1 + sizeBigint(m.ID);
  }
  if (m.type !== 0) {
    n += 1 + sizeUint32(m.type);
  }
  if (m.nodeID !== 0n) {
    n += 1 + sizeBigint(m.nodeID);
  }
  if (m.context.length !== 0) {
    n += 1 + sizeBytes(m.context);
  }
  return n;
}

export function writeWalConfChange(
  m: WalConfChange,
  out: Uint8Array,
  at: number,
): number {
  if (m.ID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.ID, out, at);
  }
  if (m.type !== 0) {
    out[at++] = 16;
    at = writeUint32(m.type, out, at);
  }
  if (m.nodeID !== 0n) {
    out[at++] = 24;
    at = writeBigint(m.nodeID, out, at);
  }
  if (m.context.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.context, out, at);
  }
  return at;
}

export function mergeWalConfChange(r: Reader, m: WalConfChange): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.ID = r.uint64();
        break;
      }
      case 16: {
        m.type = r.uint32();
        break;
      }
      case 24: {
        m.nodeID = r.uint64();
        break;
      }
      case 34: {
        m.context = r.view();
        break;
      }
      default:
        r.other(tag, 'WalConfChange', WalConfChangeFields);
    }
  }
}

export const WalConfChange: Codec<WalConfChange> = {
  typeName: 'walpb.WalConfChange',
  create(fields) {
    const m = newWalConfChange();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeWalConfChange(m);
  },
  write(m, out, at) {
    return writeWalConfChange(m, out, at);
  },
  encode(m) {
    const size = sizeWalConfChange(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeWalConfChange(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newWalConfChange();
    mergeWalConfChange(r, m);
    return m;
  },
};

/** `walpb.EtcdSnapFile` */
export interface EtcdSnapFile {
  crc: number;
  data: Uint8Array;
}

const EtcdSnapFileFields: FieldNames = new Map([
  [1, 'Crc'],
  [2, 'Data'],
]);

export function newEtcdSnapFile(): EtcdSnapFile {
  return {
    crc: 0,
    data: EMPTY_BYTES,
  };
}

export function sizeEtcdSnapFile(m: EtcdSnapFile): number {
  let n = 0;
  if (m.crc !== 0) {
    n += 1 + sizeUint32(m.crc);
  }
  if (m.data.length !== 0) {
    n += 1 + sizeBytes(m.data);
  }
  return n;
}

export function writeEtcdSnapFile(
  m: EtcdSnapFile,
  out: Uint8Array,
  at: number,
): number {
  if (m.crc !== 0) {
    out[at++] = 8;
    at = writeUint32(m.crc, out, at);
  }
  if (m.data.length !== 0) {
    out[at++] = 18;
    at = writeBytes(m.data, out, at);
  }
  return at;
}

export function mergeEtcdSnapFile(r: Reader, m: EtcdSnapFile): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.crc = r.uint32();
        break;
      }
      case 18: {
        m.data = r.view();
        break;
      }
      default:
        r.other(tag, 'EtcdSnapFile', EtcdSnapFileFields);
    }
  }
}

export const EtcdSnapFile: Codec<EtcdSnapFile> = {
  typeName: 'walpb.EtcdSnapFile',
  create(fields) {
    const m = newEtcdSnapFile();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEtcdSnapFile(m);
  },
  write(m, out, at) {
    return writeEtcdSnapFile(m, out, at);
  },
  encode(m) {
    const size = sizeEtcdSnapFile(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEtcdSnapFile(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEtcdSnapFile();
    mergeEtcdSnapFile(r, m);
    return m;
  },
};

/** `walpb.EtcdSnapshot` */
export interface EtcdSnapshot {
  data: Uint8Array;
  metadata: EtcdSnapshotMeta | null;
}

const EtcdSnapshotFields: FieldNames = new Map([
  [1, 'Data'],
  [2, 'Metadata'],
]);

export function newEtcdSnapshot(): EtcdSnapshot {
  return {
    data: EMPTY_BYTES,
    metadata: null,
  };
}

export function sizeEtcdSnapshot(m: EtcdSnapshot, sizes: Sizes): number {
  let n = 0;
  if (m.data.length !== 0) {
    n += 1 + sizeBytes(m.data);
  }
  if (m.metadata !== null) {
    const place = sizes.reserve();
    const size = sizeEtcdSnapshotMeta(m.metadata, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeEtcdSnapshot(
  m: EtcdSnapshot,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.data.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.data, out, at);
  }
  if (m.metadata !== null) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeEtcdSnapshotMeta(m.metadata, out, at, sizes);
  }
  return at;
}

export function mergeEtcdSnapshot(r: Reader, m: EtcdSnapshot): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.data = r.view();
        break;
      }
      case 18: {
        const v = (m.metadata ??= newEtcdSnapshotMeta());
        const outer = r.enter();
        mergeEtcdSnapshotMeta(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'EtcdSnapshot', EtcdSnapshotFields);
    }
  }
}

export const EtcdSnapshot: Codec<EtcdSnapshot> = {
  typeName: 'walpb.EtcdSnapshot',
  create(fields) {
    const m = newEtcdSnapshot();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEtcdSnapshot(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeEtcdSnapshot(m, sizes);
    return writeEtcdSnapshot(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeEtcdSnapshot(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEtcdSnapshot(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEtcdSnapshot();
    mergeEtcdSnapshot(r, m);
    return m;
  },
};

/** `walpb.EtcdSnapshotMeta` */
export interface EtcdSnapshotMeta {
  confState: EtcdConfState | null;
  index: number;
  term: number;
}

const EtcdSnapshotMetaFields: FieldNames = new Map([
  [1, 'ConfState'],
  [2, 'Index'],
  [3, 'Term'],
]);

export function newEtcdSnapshotMeta(): EtcdSnapshotMeta {
  return {
    confState: null,
    index: 0,
    term: 0,
  };
}

export function sizeEtcdSnapshotMeta(m: EtcdSnapshotMeta, sizes: Sizes): number {
  let n = 0;
  if (m.confState !== null) {
    const size = sizeEtcdConfState(m.confState);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  return n;
}

export function writeEtcdSnapshotMeta(
  m: EtcdSnapshotMeta,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.confState !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeEtcdConfState(m.confState, out, at);
  }
  if (m.index !== 0) {
    out[at++] = 16;
    at = writeNumber(m.index, out, at);
  }
  if (m.term !== 0) {
    out[at++] = 24;
    at = writeNumber(m.term, out, at);
  }
  return at;
}

export function mergeEtcdSnapshotMeta(r: Reader, m: EtcdSnapshotMeta): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.confState ??= newEtcdConfState());
        const outer = r.enter();
        mergeEtcdConfState(r, v);
        r.leave(outer);
        break;
      }
      case 16: {
        m.index = r.uint64Number();
        break;
      }
      case 24: {
        m.term = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'EtcdSnapshotMeta', EtcdSnapshotMetaFields);
    }
  }
}

export const EtcdSnapshotMeta: Codec<EtcdSnapshotMeta> = {
  typeName: 'walpb.EtcdSnapshotMeta',
  create(fields) {
    const m = newEtcdSnapshotMeta();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEtcdSnapshotMeta(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeEtcdSnapshotMeta(m, sizes);
    return writeEtcdSnapshotMeta(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeEtcdSnapshotMeta(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEtcdSnapshotMeta(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEtcdSnapshotMeta();
    mergeEtcdSnapshotMeta(r, m);
    return m;
  },
};

/** `walpb.EtcdConfState` */
export interface EtcdConfState {
  voters: bigint[];
}

const EtcdConfStateFields: FieldNames = new Map([
  [1, 'Voters'],
]);

export function newEtcdConfState(): EtcdConfState {
  return {
    voters: [],
  };
}

export function sizeEtcdConfState(m: EtcdConfState): number {
  let n = 0;
  if (m.voters.length !== 0) {
    const size = sizePackedBigint(m.voters);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeEtcdConfState(
  m: EtcdConfState,
  out: Uint8Array,
  at: number,
): number {
  if (m.voters.length !== 0) {
    out[at++] = 10;
    at = writePackedBigint(m.voters, out, at);
  }
  return at;
}

export function mergeEtcdConfState(r: Reader, m: EtcdConfState): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.voters.push(r.uint64());
        break;
      }
      case 10: {
        const outer = r.enter();
        while (r.pos < r.end) m.voters.push(r.uint64());
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'EtcdConfState', EtcdConfStateFields);
    }
  }
}

export const EtcdConfState: Codec<EtcdConfState> = {
  typeName: 'walpb.EtcdConfState',
  create(fields) {
    const m = newEtcdConfState();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEtcdConfState(m);
  },
  write(m, out, at) {
    return writeEtcdConfState(m, out, at);
  },
  encode(m) {
    const size = sizeEtcdConfState(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEtcdConfState(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEtcdConfState();
    mergeEtcdConfState(r, m);
    return m;
  },
};
