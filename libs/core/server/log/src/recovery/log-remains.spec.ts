import { CONF, LogHarness, OPTIONS, entry, opened, text } from '../testing/log-harness.js';
import { LogRemains, readLogIdentity } from './log-remains.js';

const FILLER = 'x'.repeat(3_000);

let harness: LogHarness;

function append(first: number, last: number, term: number): void {
  for (let index = first; index <= last; index++)
    harness.append([entry(index, term, FILLER)], { term, vote: 0n, commit: 0 });
}

const remainsAfter = (index: number, term: number): LogRemains =>
  new LogRemains(harness.disk, OPTIONS, 1, { index, term, confState: CONF });

beforeEach(() => {
  harness = new LogHarness();
  append(1, 9, 1);
  append(8, 20, 2);
  harness.disk.kill();
  harness.tasks.clear();
  harness.disk.removeSync('mark');
});

test('keeps all entries of a log without a mark, and writes a log that opens', () => {
  expect(OPTIONS).toMatchObject({ ...readLogIdentity(harness.disk) });
  const remains = remainsAfter(5, 1);
  expect(remains).toMatchObject({ lastIndex: 20, term: 2 });
  harness.firstSegment = remains.writeSync([entry(21, 3)]);
  expect(opened(harness.restart()).hardState).toEqual({ term: 3, vote: 0n, commit: 21 });
  expect(harness.all()).toEqual([...remains.entries, entry(21, 3)].map(text));
});

test.each([0, 1, 2, 3, 4])(
  'never joins replaced entries to later ones if segment %d is lost',
  (n) => {
    harness.disk.removeSync(harness.segments()[n] as string);
    const terms = remainsAfter(5, 1)
      .entries.map(({ term }) => term)
      .join('');
    expect(terms).toMatch(n === 0 ? /^112{13}$/ : /^(1{0,4}|112+)$/);
  },
);

test('uses no entry that follows another term than the state has', () => {
  expect(remainsAfter(10, 3)).toMatchObject({ entries: [], term: 3 });
});
