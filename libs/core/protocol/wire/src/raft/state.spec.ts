import { ByteReader } from '../format/byte-reader.js';
import { ByteWriter } from '../format/byte-writer.js';
import {
  type ConfChange,
  type ConfState,
  DecodeError,
  decodeConfChange,
  decodeConfState,
  encodeConfChange,
  encodeConfState,
  sizeOfEntry,
  sizeOfEntryHeader,
  writeEntryHeader,
} from '../index.js';
import { readEntry, writeEntry } from './entry.js';
import type { Entry } from './message.js';
import { putSnapshotMeta, readSnapshotMeta } from './state.js';

const MAX = Number.MAX_SAFE_INTEGER;
const CONF: ConfState = {
  voters: [1n, 2n ** 64n - 1n],
  learners: [5n, 6n],
  votersOutgoing: [2n],
  learnersNext: [2n],
  autoLeave: true,
};

function encodeEntry(entry: Entry): Uint8Array {
  const out = new Uint8Array(sizeOfEntry(entry));
  expect(writeEntry(entry, out, 0)).toBe(out.length);
  return out;
}

const decodeEntry = (bytes: Uint8Array): Entry => readEntry(new ByteReader(bytes, 'entry'));

test('round-trips an entry, including with a separately written header', () => {
  for (const term of [0, 127, 128, 2 ** 31, 2 ** 32 + 5, MAX]) {
    const entry = { term, index: MAX - term, type: 1 as const, data: Uint8Array.of(1, 2, 3) };
    const bytes = encodeEntry(entry);
    expect(bytes).toHaveLength(sizeOfEntry(entry));
    expect(decodeEntry(bytes)).toEqual(entry);
    const head = new Uint8Array(sizeOfEntryHeader(entry));
    expect(writeEntryHeader(entry, head, 0)).toBe(head.length);
    expect([...head, ...entry.data]).toEqual([...bytes]);
  }
});

test('rejects an entry with an unknown type or missing bytes', () => {
  const bytes = encodeEntry({ term: 1, index: 2, type: 0, data: Uint8Array.of(9) });
  expect(() => decodeEntry(bytes.subarray(0, 4))).toThrow('entry: unexpected end of input');

  bytes[0] = 2;
  expect(() => decodeEntry(bytes)).toThrow('entry: unknown entry type 2');
});

test('round-trips a configuration and snapshot metadata', () => {
  expect(decodeConfState(encodeConfState(CONF))).toEqual(CONF);
  const meta = { index: 17, term: 3, confState: CONF };
  const writer = new ByteWriter(80);
  putSnapshotMeta(meta, writer);
  expect(readSnapshotMeta(new ByteReader(writer.finish(), 'snapshot meta'))).toEqual(meta);
});

test('rejects an invalid configuration', () => {
  const wrong = (fields: Partial<ConfState>) => () =>
    decodeConfState(encodeConfState({ ...CONF, ...fields }));
  expect(wrong({ voters: [2n, 1n] })).toThrow('member IDs are not sorted');
  expect(wrong({ voters: [1n, 1n] })).toThrow('member IDs are not sorted');
  expect(wrong({ voters: [0n] })).toThrow('member ID must not be 0');
  expect(wrong({ voters: [5n] })).toThrow('a member is both a learner and a voter');
  expect(wrong({ votersOutgoing: [6n] })).toThrow('a member is both a learner and a voter');
});

test('round-trips a configuration change and encodes leaving a joint configuration as no bytes', () => {
  const change: ConfChange = {
    transition: 2,
    changes: [
      { type: 0, id: 2n ** 64n - 1n },
      { type: 2, id: 1n },
      { type: 1, id: 1n },
    ],
    context: Uint8Array.of(1, 2, 3),
  };
  expect(decodeConfChange(encodeConfChange(change))).toEqual(change);
  const leave: ConfChange = { transition: 0, changes: [], context: new Uint8Array(0) };
  expect(encodeConfChange(leave)).toHaveLength(0);
  expect(decodeConfChange(new Uint8Array(0))).toEqual(leave);
});

test('rejects a configuration change with an unknown format, type or transition, or 65 changes', () => {
  const bytes = encodeConfChange({
    transition: 0,
    changes: [{ type: 0, id: 3n }],
    context: new Uint8Array(0),
  });
  const change = (at: number, to: number) => () => {
    const wrong = bytes.slice();
    wrong[at] = to;
    decodeConfChange(wrong);
  };
  expect(change(0, 2)).toThrow('conf change: unsupported format 2 (expected 1)');
  expect(change(1, 4)).toThrow('conf change: unknown transition 4');
  expect(change(2, 65)).toThrow('conf change: number exceeds 64');
  expect(change(3, 3)).toThrow('conf change: unknown change 3');
  expect(change(3, 3)).toThrow(DecodeError);
});
