import { type StateSummary, epochEntryData } from '@conclave/statemachine';
import { type Entry, EntryType } from '@conclave/wire';
import { readContents } from './contents.js';

const entry = (index: number, term: number, epoch = 0): Entry => ({
  index,
  term,
  type: EntryType.NORMAL,
  data: epoch === 0 ? Uint8Array.of(0xff) : epochEntryData(epoch),
});
const STATE = {
  index: 10,
  term: 2,
  epochs: [{ index: 4, term: 2, id: 22 }],
  members: [],
  follow: () => undefined,
} as unknown as StateSummary;

test.each([
  ['intact data', STATE, [entry(11, 2), entry(12, 3, 33)], 12, 3, { index: 12, id: 33 }],
  [
    'an epoch that was overwritten',
    STATE,
    [entry(11, 3, 33), entry(11, 2)],
    11,
    3,
    { index: 11, id: 22 },
  ],
  ['an unreadable state', 'bad', [entry(11, 3, 33), entry(12, 3)], 12, 3, { index: 12, id: 33 }],
  ['an epoch that only that state had', 'bad', [entry(11, 2)], 11, 2, { index: 11, id: null }],
  ['a log that ends early', STATE, [entry(11, 2)], 50, 2, { index: 50, id: 22 }],
  ['a log that ends before an election', STATE, [entry(11, 2)], 50, 3, { index: 50, id: null }],
  ['an unreadable log', STATE, [], 0, 0, { index: 10, id: 22 }],
])('finds the committed position of %s', (_name, state, entries, commit, term, position) => {
  const { committed } = readContents(state, (visit) => {
    entries.forEach(visit);
    return { commit, term, damage: null };
  });
  expect(committed).toMatchObject(position);
});

test.each([
  ['the first epoch', [], 2],
  ['the epoch of a later leader', STATE.epochs, 3],
])('%s may begin in the entries that cannot be read', (_name, epochs, term) => {
  const { committed } = readContents({ ...STATE, epochs }, (visit) => {
    visit(entry(11, term));
    return { commit: 50, term, damage: 'invalid header' };
  });
  expect(committed).toEqual({ index: 50, term, id: null });
});

test('reports the feature number only if the state can be read', () => {
  const scan = () => ({ commit: 0, term: 0, damage: null });
  expect(readContents({ ...STATE, feature: 11 }, scan).clusterFeature).toBe(11);
  expect(readContents('damaged', scan).clusterFeature).toBeUndefined();
});
