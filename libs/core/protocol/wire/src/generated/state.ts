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
  Sizes,
  checkEnd,
  sizeBigint,
  sizeBytes,
  sizeNumber,
  sizeString,
  sizeUint32,
  writeBigint,
  writeBytes,
  writeNumber,
  writeString,
  writeUint32,
} from '../protobuf/writer.js';
import {
  Member,
} from './membership.js';

/** `conclave.MemberChange` */
export interface MemberChange {
  requestID: bigint;
  members: Member[];
  learnersMax: number;
  leaving: boolean;
  checkedVoters: bigint[];
}
export const MemberChange: Codec<MemberChange> = /* @__PURE__ */ tableCodec('conclave.MemberChange', 'requestID:L1 members:m*2 learnersMax:N3 leaving:o4 checkedVoters:L*5', () => [Member]);

/** `conclave.MemberUpdate` */
export interface MemberUpdate {
  memberID: bigint;
  peerUrls: string[];
}
export const MemberUpdate: Codec<MemberUpdate> = /* @__PURE__ */ tableCodec('conclave.MemberUpdate', 'memberID:L1 peerUrls:s*2');

/** `conclave.MemberRow` */
export interface MemberRow {
  member: Member | null;
  incarnation: bigint;
  feature: number;
  leaving: boolean;
  standby: boolean;
}
export const MemberRow: Codec<MemberRow> = /* @__PURE__ */ tableCodec('conclave.MemberRow', 'member:m1 incarnation:L2 feature:N3 leaving:o4 standby:o5', () => [Member]);

/** `conclave.SessionAnswer` */
export interface SessionAnswer {
  sequence: number;
  index: number;
  revision: number;
  error: string;
  dropped: boolean;
  body: Uint8Array;
  checksum: number;
}

const SessionAnswerFields: FieldNames = new Map([
  [1, 'Sequence'],
  [2, 'Index'],
  [3, 'Revision'],
  [4, 'Error'],
  [5, 'Dropped'],
  [6, 'Body'],
  [7, 'Checksum'],
]);

export function newSessionAnswer(): SessionAnswer {
  return {
    sequence: 0,
    index: 0,
    revision: 0,
    error: '',
    dropped: false,
    body: EMPTY_BYTES,
    checksum: 0,
  };
}

export function sizeSessionAnswer(m: SessionAnswer): number {
  let n = 0;
  if (m.sequence !== 0) {
    n += 1 + sizeNumber(m.sequence);
  }
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.error !== '') {
    n += 1 + sizeString(m.error);
  }
  if (m.dropped) {
    n += 2;
  }
  if (m.body.length !== 0) {
    n += 1 + sizeBytes(m.body);
  }
  if (m.checksum !== 0) {
    n += 1 + sizeUint32(m.checksum);
  }
  return n;
}

export function writeSessionAnswer(m: SessionAnswer, out: Uint8Array, at: number): number {
  if (m.sequence !== 0) {
    out[at++] = 8;
    at = writeNumber(m.sequence, out, at);
  }
  if (m.index !== 0) {
    out[at++] = 16;
    at = writeNumber(m.index, out, at);
  }
  if (m.revision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.revision, out, at);
  }
  if (m.error !== '') {
    out[at++] = 34;
    at = writeString(m.error, out, at);
  }
  if (m.dropped) {
    out[at++] = 40;
    out[at++] = 1;
  }
  if (m.body.length !== 0) {
    out[at++] = 50;
    at = writeBytes(m.body, out, at);
  }
  if (m.checksum !== 0) {
    out[at++] = 56;
    at = writeUint32(m.checksum, out, at);
  }
  return at;
}

export function mergeSessionAnswer(r: Reader, m: SessionAnswer): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.sequence = r.uint64Number();
        break;
      }
      case 16: {
        m.index = r.uint64Number();
        break;
      }
      case 24: {
        m.revision = r.uint64Number();
        break;
      }
      case 34: {
        m.error = r.string();
        break;
      }
      case 40: {
        m.dropped = r.bool();
        break;
      }
      case 50: {
        m.body = r.view();
        break;
      }
      case 56: {
        m.checksum = r.uint32();
        break;
      }
      default:
        r.other(tag, 'SessionAnswer', SessionAnswerFields);
    }
  }
}

export const SessionAnswer: Codec<SessionAnswer> = {
  typeName: 'conclave.SessionAnswer',
  create(fields) {
    const m = newSessionAnswer();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSessionAnswer(m);
  },
  write(m, out, at) {
    return writeSessionAnswer(m, out, at);
  },
  encode(m) {
    const size = sizeSessionAnswer(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSessionAnswer(m, out, 0), size);
    return out;
  },
  merge: mergeSessionAnswer,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSessionAnswer();
    mergeSessionAnswer(r, m);
    return m;
  },
};

/** `conclave.QuotaViolation` */
export interface QuotaViolation {
  prefix: Uint8Array;
  countsKeys: boolean;
  limit: number;
  used: number;
  growth: number;
}
export const QuotaViolation: Codec<QuotaViolation> = /* @__PURE__ */ tableCodec('conclave.QuotaViolation', 'prefix:b1 countsKeys:o2 limit:N3 used:N4 growth:N5');

/** `conclave.SessionRow` */
export interface SessionRow {
  mark: number;
  lastIndex: number;
  answers: SessionAnswer[];
  user: string;
  startMs: number;
}

const SessionRowFields: FieldNames = new Map([
  [1, 'Mark'],
  [2, 'LastIndex'],
  [3, 'Answers'],
  [4, 'User'],
  [5, 'StartMs'],
]);

export function newSessionRow(): SessionRow {
  return {
    mark: 0,
    lastIndex: 0,
    answers: [],
    user: '',
    startMs: 0,
  };
}

export function sizeSessionRow(m: SessionRow, sizes: Sizes): number {
  let n = 0;
  if (m.mark !== 0) {
    n += 1 + sizeNumber(m.mark);
  }
  if (m.lastIndex !== 0) {
    n += 1 + sizeNumber(m.lastIndex);
  }
  for (let i = 0, answers = m.answers; i < answers.length; i++) {
    const size = sizeSessionAnswer(answers[i] as SessionAnswer);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.user !== '') {
    n += 1 + sizeString(m.user);
  }
  if (m.startMs !== 0) {
    n += 1 + sizeNumber(m.startMs);
  }
  return n;
}

export function writeSessionRow(m: SessionRow, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.mark !== 0) {
    out[at++] = 8;
    at = writeNumber(m.mark, out, at);
  }
  if (m.lastIndex !== 0) {
    out[at++] = 16;
    at = writeNumber(m.lastIndex, out, at);
  }
  for (let i = 0, answers = m.answers; i < answers.length; i++) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeSessionAnswer(answers[i] as SessionAnswer, out, at);
  }
  if (m.user !== '') {
    out[at++] = 34;
    at = writeString(m.user, out, at);
  }
  if (m.startMs !== 0) {
    out[at++] = 40;
    at = writeNumber(m.startMs, out, at);
  }
  return at;
}

export function mergeSessionRow(r: Reader, m: SessionRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.mark = r.uint64Number();
        break;
      }
      case 16: {
        m.lastIndex = r.uint64Number();
        break;
      }
      case 26: {
        const v = newSessionAnswer();
        const outer = r.enter();
        mergeSessionAnswer(r, v);
        r.leave(outer);
        m.answers.push(v);
        break;
      }
      case 34: {
        m.user = r.string();
        break;
      }
      case 40: {
        m.startMs = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'SessionRow', SessionRowFields);
    }
  }
}

export const SessionRow: Codec<SessionRow> = {
  typeName: 'conclave.SessionRow',
  create(fields) {
    const m = newSessionRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSessionRow(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeSessionRow(m, sizes);
    return writeSessionRow(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeSessionRow(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSessionRow(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeSessionRow,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSessionRow();
    mergeSessionRow(r, m);
    return m;
  },
};

/** `conclave.ImportRow` */
export interface ImportRow {
  id: string;
}
export const ImportRow: Codec<ImportRow> = /* @__PURE__ */ tableCodec('conclave.ImportRow', 'id:s1');

/** `conclave.V2NodeRow` */
export interface V2NodeRow {
  dir: boolean;
  value: string;
  expiration: bigint;
  createdIndex: number;
  modifiedIndex: number;
}

const V2NodeRowFields: FieldNames = new Map([
  [1, 'Dir'],
  [2, 'Value'],
  [3, 'Expiration'],
  [4, 'CreatedIndex'],
  [5, 'ModifiedIndex'],
]);

export function newV2NodeRow(): V2NodeRow {
  return {
    dir: false,
    value: '',
    expiration: 0n,
    createdIndex: 0,
    modifiedIndex: 0,
  };
}

export function sizeV2NodeRow(m: V2NodeRow): number {
  let n = 0;
  if (m.dir) {
    n += 2;
  }
  if (m.value !== '') {
    n += 1 + sizeString(m.value);
  }
  if (m.expiration !== 0n) {
    n += 1 + sizeBigint(m.expiration);
  }
  if (m.createdIndex !== 0) {
    n += 1 + sizeNumber(m.createdIndex);
  }
  if (m.modifiedIndex !== 0) {
    n += 1 + sizeNumber(m.modifiedIndex);
  }
  return n;
}

export function writeV2NodeRow(m: V2NodeRow, out: Uint8Array, at: number): number {
  if (m.dir) {
    out[at++] = 8;
    out[at++] = 1;
  }
  if (m.value !== '') {
    out[at++] = 18;
    at = writeString(m.value, out, at);
  }
  if (m.expiration !== 0n) {
    out[at++] = 24;
    at = writeBigint(m.expiration, out, at);
  }
  if (m.createdIndex !== 0) {
    out[at++] = 32;
    at = writeNumber(m.createdIndex, out, at);
  }
  if (m.modifiedIndex !== 0) {
    out[at++] = 40;
    at = writeNumber(m.modifiedIndex, out, at);
  }
  return at;
}

export function mergeV2NodeRow(r: Reader, m: V2NodeRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.dir = r.bool();
        break;
      }
      case 18: {
        m.value = r.string();
        break;
      }
      case 24: {
        m.expiration = r.int64();
        break;
      }
      case 32: {
        m.createdIndex = r.uint64Number();
        break;
      }
      case 40: {
        m.modifiedIndex = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'V2NodeRow', V2NodeRowFields);
    }
  }
}

export const V2NodeRow: Codec<V2NodeRow> = {
  typeName: 'conclave.V2NodeRow',
  create(fields) {
    const m = newV2NodeRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2NodeRow(m);
  },
  write(m, out, at) {
    return writeV2NodeRow(m, out, at);
  },
  encode(m) {
    const size = sizeV2NodeRow(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2NodeRow(m, out, 0), size);
    return out;
  },
  merge: mergeV2NodeRow,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2NodeRow();
    mergeV2NodeRow(r, m);
    return m;
  },
};

/** `conclave.V2EventRow` */
export interface V2EventRow {
  path: string;
  json: Uint8Array;
  refresh: boolean;
  dirGone: boolean;
}

const V2EventRowFields: FieldNames = new Map([
  [1, 'Path'],
  [2, 'Json'],
  [3, 'Refresh'],
  [4, 'DirGone'],
]);

export function newV2EventRow(): V2EventRow {
  return {
    path: '',
    json: EMPTY_BYTES,
    refresh: false,
    dirGone: false,
  };
}

export function sizeV2EventRow(m: V2EventRow): number {
  let n = 0;
  if (m.path !== '') {
    n += 1 + sizeString(m.path);
  }
  if (m.json.length !== 0) {
    n += 1 + sizeBytes(m.json);
  }
  if (m.refresh) {
    n += 2;
  }
  if (m.dirGone) {
    n += 2;
  }
  return n;
}

export function writeV2EventRow(m: V2EventRow, out: Uint8Array, at: number): number {
  if (m.path !== '') {
    out[at++] = 10;
    at = writeString(m.path, out, at);
  }
  if (m.json.length !== 0) {
    out[at++] = 18;
    at = writeBytes(m.json, out, at);
  }
  if (m.refresh) {
    out[at++] = 24;
    out[at++] = 1;
  }
  if (m.dirGone) {
    out[at++] = 32;
    out[at++] = 1;
  }
  return at;
}

export function mergeV2EventRow(r: Reader, m: V2EventRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.path = r.string();
        break;
      }
      case 18: {
        m.json = r.view();
        break;
      }
      case 24: {
        m.refresh = r.bool();
        break;
      }
      case 32: {
        m.dirGone = r.bool();
        break;
      }
      default:
        r.other(tag, 'V2EventRow', V2EventRowFields);
    }
  }
}

export const V2EventRow: Codec<V2EventRow> = {
  typeName: 'conclave.V2EventRow',
  create(fields) {
    const m = newV2EventRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2EventRow(m);
  },
  write(m, out, at) {
    return writeV2EventRow(m, out, at);
  },
  encode(m) {
    const size = sizeV2EventRow(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2EventRow(m, out, 0), size);
    return out;
  },
  merge: mergeV2EventRow,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2EventRow();
    mergeV2EventRow(r, m);
    return m;
  },
};

/** `conclave.V2HeadRow` */
export interface V2HeadRow {
  index: number;
  historyStart: number;
  counts: V2Counts | null;
}

const V2HeadRowFields: FieldNames = new Map([
  [1, 'Index'],
  [2, 'HistoryStart'],
  [3, 'Counts'],
]);

export function newV2HeadRow(): V2HeadRow {
  return {
    index: 0,
    historyStart: 0,
    counts: null,
  };
}

export function sizeV2HeadRow(m: V2HeadRow, sizes: Sizes): number {
  let n = 0;
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  if (m.historyStart !== 0) {
    n += 1 + sizeNumber(m.historyStart);
  }
  if (m.counts !== null) {
    const size = sizeV2Counts(m.counts);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeV2HeadRow(m: V2HeadRow, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.index !== 0) {
    out[at++] = 8;
    at = writeNumber(m.index, out, at);
  }
  if (m.historyStart !== 0) {
    out[at++] = 16;
    at = writeNumber(m.historyStart, out, at);
  }
  if (m.counts !== null) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeV2Counts(m.counts, out, at);
  }
  return at;
}

export function mergeV2HeadRow(r: Reader, m: V2HeadRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.index = r.uint64Number();
        break;
      }
      case 16: {
        m.historyStart = r.uint64Number();
        break;
      }
      case 26: {
        const v = (m.counts ??= newV2Counts());
        const outer = r.enter();
        mergeV2Counts(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'V2HeadRow', V2HeadRowFields);
    }
  }
}

export const V2HeadRow: Codec<V2HeadRow> = {
  typeName: 'conclave.V2HeadRow',
  create(fields) {
    const m = newV2HeadRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2HeadRow(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeV2HeadRow(m, sizes);
    return writeV2HeadRow(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeV2HeadRow(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2HeadRow(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeV2HeadRow,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2HeadRow();
    mergeV2HeadRow(r, m);
    return m;
  },
};

/** `conclave.V2Counts` */
export interface V2Counts {
  setsSuccess: number;
  setsFail: number;
  deleteSuccess: number;
  deleteFail: number;
  createSuccess: number;
  createFail: number;
  updateSuccess: number;
  updateFail: number;
  compareAndSwapSuccess: number;
  compareAndSwapFail: number;
  compareAndDeleteSuccess: number;
  compareAndDeleteFail: number;
  expireCount: number;
}

const V2CountsFields: FieldNames = new Map([
  [1, 'SetsSuccess'],
  [2, 'SetsFail'],
  [3, 'DeleteSuccess'],
  [4, 'DeleteFail'],
  [5, 'CreateSuccess'],
  [6, 'CreateFail'],
  [7, 'UpdateSuccess'],
  [8, 'UpdateFail'],
  [9, 'CompareAndSwapSuccess'],
  [10, 'CompareAndSwapFail'],
  [11, 'CompareAndDeleteSuccess'],
  [12, 'CompareAndDeleteFail'],
  [13, 'ExpireCount'],
]);

export function newV2Counts(): V2Counts {
  return {
    setsSuccess: 0,
    setsFail: 0,
    deleteSuccess: 0,
    deleteFail: 0,
    createSuccess: 0,
    createFail: 0,
    updateSuccess: 0,
    updateFail: 0,
    compareAndSwapSuccess: 0,
    compareAndSwapFail: 0,
    compareAndDeleteSuccess: 0,
    compareAndDeleteFail: 0,
    expireCount: 0,
  };
}

export function sizeV2Counts(m: V2Counts): number {
  let n = 0;
  if (m.setsSuccess !== 0) {
    n += 1 + sizeNumber(m.setsSuccess);
  }
  if (m.setsFail !== 0) {
    n += 1 + sizeNumber(m.setsFail);
  }
  if (m.deleteSuccess !== 0) {
    n += 1 + sizeNumber(m.deleteSuccess);
  }
  if (m.deleteFail !== 0) {
    n += 1 + sizeNumber(m.deleteFail);
  }
  if (m.createSuccess !== 0) {
    n += 1 + sizeNumber(m.createSuccess);
  }
  if (m.createFail !== 0) {
    n += 1 + sizeNumber(m.createFail);
  }
  if (m.updateSuccess !== 0) {
    n += 1 + sizeNumber(m.updateSuccess);
  }
  if (m.updateFail !== 0) {
    n += 1 + sizeNumber(m.updateFail);
  }
  if (m.compareAndSwapSuccess !== 0) {
    n += 1 + sizeNumber(m.compareAndSwapSuccess);
  }
  if (m.compareAndSwapFail !== 0) {
    n += 1 + sizeNumber(m.compareAndSwapFail);
  }
  if (m.compareAndDeleteSuccess !== 0) {
    n += 1 + sizeNumber(m.compareAndDeleteSuccess);
  }
  if (m.compareAndDeleteFail !== 0) {
    n += 1 + sizeNumber(m.compareAndDeleteFail);
  }
  if (m.expireCount !== 0) {
    n += 1 + sizeNumber(m.expireCount);
  }
  return n;
}

export function writeV2Counts(m: V2Counts, out: Uint8Array, at: number): number {
  if (m.setsSuccess !== 0) {
    out[at++] = 8;
    at = writeNumber(m.setsSuccess, out, at);
  }
  if (m.setsFail !== 0) {
    out[at++] = 16;
    at = writeNumber(m.setsFail, out, at);
  }
  if (m.deleteSuccess !== 0) {
    out[at++] = 24;
    at = writeNumber(m.deleteSuccess, out, at);
  }
  if (m.deleteFail !== 0) {
    out[at++] = 32;
    at = writeNumber(m.deleteFail, out, at);
  }
  if (m.createSuccess !== 0) {
    out[at++] = 40;
    at = writeNumber(m.createSuccess, out, at);
  }
  if (m.createFail !== 0) {
    out[at++] = 48;
    at = writeNumber(m.createFail, out, at);
  }
  if (m.updateSuccess !== 0) {
    out[at++] = 56;
    at = writeNumber(m.updateSuccess, out, at);
  }
  if (m.updateFail !== 0) {
    out[at++] = 64;
    at = writeNumber(m.updateFail, out, at);
  }
  if (m.compareAndSwapSuccess !== 0) {
    out[at++] = 72;
    at = writeNumber(m.compareAndSwapSuccess, out, at);
  }
  if (m.compareAndSwapFail !== 0) {
    out[at++] = 80;
    at = writeNumber(m.compareAndSwapFail, out, at);
  }
  if (m.compareAndDeleteSuccess !== 0) {
    out[at++] = 88;
    at = writeNumber(m.compareAndDeleteSuccess, out, at);
  }
  if (m.compareAndDeleteFail !== 0) {
    out[at++] = 96;
    at = writeNumber(m.compareAndDeleteFail, out, at);
  }
  if (m.expireCount !== 0) {
    out[at++] = 104;
    at = writeNumber(m.expireCount, out, at);
  }
  return at;
}

export function mergeV2Counts(r: Reader, m: V2Counts): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.setsSuccess = r.uint64Number();
        break;
      }
      case 16: {
        m.setsFail = r.uint64Number();
        break;
      }
      case 24: {
        m.deleteSuccess = r.uint64Number();
        break;
      }
      case 32: {
        m.deleteFail = r.uint64Number();
        break;
      }
      case 40: {
        m.createSuccess = r.uint64Number();
        break;
      }
      case 48: {
        m.createFail = r.uint64Number();
        break;
      }
      case 56: {
        m.updateSuccess = r.uint64Number();
        break;
      }
      case 64: {
        m.updateFail = r.uint64Number();
        break;
      }
      case 72: {
        m.compareAndSwapSuccess = r.uint64Number();
        break;
      }
      case 80: {
        m.compareAndSwapFail = r.uint64Number();
        break;
      }
      case 88: {
        m.compareAndDeleteSuccess = r.uint64Number();
        break;
      }
      case 96: {
        m.compareAndDeleteFail = r.uint64Number();
        break;
      }
      case 104: {
        m.expireCount = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'V2Counts', V2CountsFields);
    }
  }
}

export const V2Counts: Codec<V2Counts> = {
  typeName: 'conclave.V2Counts',
  create(fields) {
    const m = newV2Counts();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2Counts(m);
  },
  write(m, out, at) {
    return writeV2Counts(m, out, at);
  },
  encode(m) {
    const size = sizeV2Counts(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2Counts(m, out, 0), size);
    return out;
  },
  merge: mergeV2Counts,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2Counts();
    mergeV2Counts(r, m);
    return m;
  },
};
