import { CONF, LogHarness, OPTIONS, entry, opened } from '../testing/log-harness.js';
import { segmentName } from '../format/segment-header.js';
import { MixedLog } from './mixed-log.js';

type Files = Map<string, Uint8Array>;

const VOTE = 0x23n;
const stateAt = (index: number, term: number) => ({ index, term, confState: CONF });
const read = (h: LogHarness): MixedLog => new MixedLog(h.disk, OPTIONS, 1);

/** Appends entries up to `last`. About ten of them fill a segment. */
function fill(h: LogHarness, last: number, term: number): void {
  for (let index = h.log.lastIndex + 1; index <= last; index++) {
    h.append([entry(index, term, `${index}`.padEnd(1000))], { term, vote: VOTE, commit: index });
  }
  h.advance(300);
}

function copyOf({ disk }: LogHarness): Files {
  return new Map(
    disk.list().map((name) => [name, disk.readSync(name, 0, disk.size(name)).slice()]),
  );
}

function writeOver({ disk, tasks }: LogHarness, files: Files): void {
  disk.kill();
  tasks.clear();
  for (const [name, bytes] of files) {
    if (disk.list().includes(name)) disk.removeSync(name);
    disk.createSync(name, bytes.length);
    disk.writeSync(name, 0, [bytes]);
  }
}

/** The copy has entries 1 to 15 of term 1, and ends in segment 2. Later entries have term 2. */
function mixed(last: number, cut = 0): { h: LogHarness; entries: string[] } {
  const h = new LogHarness();
  fill(h, 15, 1);
  const copy = copyOf(h);
  fill(h, last, 2);
  const entries = h.all();
  if (cut > 0) h.cutTo(cut);
  writeOver(h, copy);
  return { h, entries };
}

/** Writes the continuation, and opens it twice with an append in between. Returns its loss. */
function recover(h: LogHarness, index: number, term: number): string | undefined {
  const continuation = read(h).continueAfter(stateAt(index, term));
  if (continuation === null) return undefined;
  h.firstSegment = continuation.writeSync();
  opened(h.restart());
  expect(h.log.lastIndex).toBe(continuation.lastIndex);
  expect(h.log.cut).toEqual(stateAt(index, term));
  h.append([], h.log.hardState);
  opened(h.restart());
  expect(new MixedLog(h.disk, OPTIONS, h.firstSegment).evidence).toBeNull();
  return continuation.loss;
}

test.each([0, 60])('uses the later segments if they continue the state (cut at %d)', (cut) => {
  const { h, entries } = mixed(100, cut);
  expect(read(h).evidence).toContain(`the WAL ends in segment ${segmentName(2)}`);
  expect(recover(h, 70, 2)).toBe('none');
  expect(h.all()).toEqual(entries.slice(70));
  expect(h.log.hardState).toEqual({ term: 2, vote: VOTE, commit: 100 });
});

test.each([0, 10, 15])(
  'continues a state at index %d with the copy, and keeps the later vote',
  (index) => {
    const { h, entries } = mixed(100);
    expect(recover(h, index, Math.min(index, 1))).toBe('certain');
    expect(h.all()).toEqual(entries.slice(index, 15));
    expect(h.log.hardState).toEqual({ term: 2, vote: VOTE, commit: 15 });
  },
);

test('cannot determine the loss if the copy overwrote all later entries', () => {
  const { h } = mixed(17);
  expect(read(h).evidence).toBeNull();
  expect(recover(h, 10, 1)).toBe('unknown');
});

test('starts an empty log after a state whose entries were overwritten', () => {
  const { h } = mixed(17);
  expect(recover(h, 17, 2)).toBe('certain');
  expect(h.log.hardState).toEqual({ term: 2, vote: 0n, commit: 17 });
});

test('does not continue a state that is older than the log, or has another term', () => {
  const h = new LogHarness();
  fill(h, 50, 1);
  h.cutTo(40);
  h.advance(300);
  expect(read(h).continueAfter(stateAt(5, 1))).toBeNull();
  expect(read(h).continueAfter(stateAt(45, 2))).toBeNull();
});

test('uses the generation that a snapshot started after the copy', () => {
  const h = new LogHarness();
  fill(h, 15, 1);
  const copy = copyOf(h);
  fill(h, 40, 2);
  h.log.reset(
    stateAt(500, 2),
    (_segment, done) => done(null),
    () => {},
  );
  h.tasks.run();
  fill(h, 530, 2);
  const entries = h.all();
  writeOver(h, copy);
  expect(recover(h, 500, 2)).toBe('none');
  expect(h.all()).toEqual(entries);
});

test.each([
  ['mark', 17],
  [segmentName(3), 25],
])('uses a copy of a running member in which %s was read last', (name, last) => {
  const h = new LogHarness();
  fill(h, 15, 1);
  const copy = copyOf(h);
  fill(h, last, 1);
  writeOver(h, copy.set(name, copyOf(h).get(name) as Uint8Array));
  expect(recover(h, 10, 1)).toBe('certain');
  expect(h.log.lastIndex).toBe(15);
});

test('loses nothing if the copy replaced only the mark', () => {
  const h = new LogHarness();
  fill(h, 15, 1);
  const mark = copyOf(h).get('mark') as Uint8Array;
  fill(h, 60, 2);
  writeOver(h, new Map([['mark', mark]]));
  expect(recover(h, 10, 1)).toBe('none');
  expect(h.log.lastIndex).toBe(60);
});

test('ignores a new log whose header was not written before a crash', () => {
  const { h, entries } = mixed(100);
  const sequence = read(h).continueAfter(stateAt(70, 2))?.writeSync() as number;
  h.disk.writeSync(segmentName(sequence), 0, [new Uint8Array(4096)]);
  expect(recover(h, 70, 2)).toBe('none');
  expect(h.all()).toEqual(entries.slice(70));
});

test('rewrites entries that need several groups', () => {
  const h = new LogHarness();
  const entries = [1, 2, 3, 4, 5, 6].map((index) => entry(index, 1, `${index}`.repeat(800_000)));
  h.append(entries, { term: 1, vote: VOTE, commit: 6 });
  expect(recover(h, 0, 0)).toBe('unknown');
  expect(h.log.lastIndex).toBe(6);
  expect(h.log.hardState.commit).toBe(6);
});

test.each([
  ['zeroed', (h: LogHarness) => h.disk.writeSync(segmentName(3), 0, [new Uint8Array(16 * 1024)])],
  ['missing', (h: LogHarness) => h.disk.removeSync(segmentName(3))],
])('does not mistake a %s segment for a copy', (_what, damage) => {
  const h = new LogHarness();
  fill(h, 100, 1);
  damage(h);
  expect(read(h).evidence).toBeNull();
  expect(h.restart()).toMatchObject({ ok: false, code: 'corrupt' });
});

test.each([
  [2, 12, 1],
  [8, 70, 2],
])('reports corruption in segment %d of a mixed log', (sequence, index, term) => {
  const { h } = mixed(100);
  h.disk.flip(segmentName(sequence), 5000, 1);
  expect(() => read(h).continueAfter(stateAt(index, term))).toThrow('is corrupt');
});
