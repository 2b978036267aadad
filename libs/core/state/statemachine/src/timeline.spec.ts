import { EntryType } from '@conclave/wire';
import { survivesRestore } from './backup/restored-state.js';
import { AppliedTimeline, epochEntryData, epochIdAt, epochOf } from './timeline.js';
import { Member } from './testing/member.js';

const EPOCHS_MAX = 10_000;

const entry = (index: number, data: Uint8Array) => ({
  index,
  term: 2,
  type: EntryType.NORMAL,
  data,
});

test('an entry starts an epoch, which is stored and does not survive a restore', () => {
  const member = new Member();
  member.apply(entry(1, new Uint8Array(0)));
  member.apply(entry(2, epochEntryData(77)));
  member.apply(entry(3, epochEntryData(2 ** 52 - 1)));
  member.write();
  const { timeline } = member.load();
  expect(timeline.origin).toBe(77);
  expect([1, 2, 3, 9].map((index) => epochIdAt(timeline.epochs, index))).toEqual([
    0,
    77,
    2 ** 52 - 1,
    2 ** 52 - 1,
  ]);
  expect((timeline as AppliedTimeline).rows().map(survivesRestore)).toEqual([false, false]);
});

test('other entries of the same length do not start an epoch', () => {
  const data = epochEntryData(1).slice();
  data[3] = 0;
  expect(epochOf(entry(1, data))).toBeNull();
});

test('old epochs are forgotten, apart from the origin', () => {
  const member = new Member();
  for (let i = 1; i <= EPOCHS_MAX + 2; i++) member.apply(entry(i, epochEntryData(i)));
  member.write();
  const { epochs, origin } = member.load().timeline;
  expect([origin, epochs.length]).toEqual([1, EPOCHS_MAX]);
  expect([1, 2, 4, 5].map((index) => epochIdAt(epochs, index))).toEqual([1, null, null, 5]);
});
