import { EMPTY_BYTES } from '@conclave/base';
import { MarkRecorder } from './mark-recorder.js';

/** A member that starts at index 10 and revision 100. Each revision adds 3 to the checksum. */
function start() {
  const machine = { appliedIndex: 10, store: { revision: 100, writeChecksum: 0 } };
  const clock = { nowMs: 1_000, wallMs: () => clock.nowMs, monotonicMs: () => 0 };
  const recorder = new MarkRecorder(machine, clock);
  const apply = (nowMs: number, operation = 'Put', revisions = 1): void => {
    clock.nowMs = nowMs;
    machine.store.writeChecksum += 3 * revisions;
    const revision = (machine.store.revision += revisions);
    const result = { ok: true, revision, body: EMPTY_BYTES } as const;
    recorder.applied({ index: ++machine.appliedIndex, revision, operation, result });
  };
  return { recorder, apply };
}

test('entries of one millisecond share a mark, unless a segment ends between them', () => {
  const { recorder, apply } = start();
  for (const nowMs of [2_000, 2_000, 2_001]) apply(nowMs);
  expect(recorder.segmentEnd(11, 13)).toBe(13);
  apply(2_001);
  expect(recorder.marks(11, 13)).toEqual([
    { index: 12, revision: 102, timeMs: 2_000, checksum: 6 },
    { index: 13, revision: 103, timeMs: 2_001, checksum: 3 },
  ]);
  recorder.discard(13);
  expect(recorder.marks(14, 14)).toEqual([
    { index: 14, revision: 104, timeMs: 2_001, checksum: 3 },
  ]);
});

test('entries without their own mark get a lower revision and a later time', () => {
  const { recorder, apply } = start();
  apply(2_000);
  apply(2_000);
  expect(recorder.marks(3, 8, 9)).toEqual([
    { index: 8, revision: 9, timeMs: 1_000, checksum: null },
  ]);
  expect(recorder.marks(9, 11)).toEqual([
    { index: 10, revision: 100, timeMs: 1_000, checksum: null },
    { index: 11, revision: 100, timeMs: 2_000, checksum: null },
  ]);
});

test('marks never decrease, even if the clock or an import goes back', () => {
  const { recorder, apply } = start();
  apply(5_000);
  apply(2_000, 'Import', -100);
  expect(recorder.marks(11, 12)).toEqual([
    { index: 11, revision: 1, timeMs: 5_000, checksum: null },
    { index: 12, revision: 1, timeMs: 5_000, checksum: null },
  ]);
});

test('only entries that affect a restore count as changes', () => {
  const { recorder, apply } = start();
  for (const operation of ['', 'Txn', 'LeaseCheckpoint', 'Authenticate'])
    apply(2_000, operation, 0);
  expect(recorder.firstChangeMs(10)).toBeNull();
  for (const operation of ['LeaseGrant', 'AuthUserAdd', 'QuotaSet', 'Compaction', 'V2']) {
    const before = recorder.lastChangeIndex;
    apply(3_000, operation, 0);
    expect(recorder.lastChangeIndex).toBeGreaterThan(before);
  }
  expect(recorder.firstChangeMs(10)).toBe(3_000);
});

test('a long backlog has a bounded number of evenly spaced marks', () => {
  const { recorder, apply } = start();
  const count = 250_000;
  for (let i = 0; i < count; i++) apply(2_000 + i);
  const marks = recorder.marks(11, 10 + count);
  expect(marks).toHaveLength(count / 4);
  expect(marks.every(({ checksum }) => checksum === 12)).toBe(true);
});
