import { ConclaveError, type LogDisk, Random } from '@conclave/base';
import { salvageLog } from './recovery/salvage.js';
import { CONF, LogHarness, OPTIONS, entry, opened, text } from './testing/log-harness.js';
import type { LogSlice } from './types.js';

const SEED = Number(process.env['SEED'] ?? 1);
const VOTE = { term: 3, vote: 0x23n };
const large = (index: number, term = 1) => entry(index, term, `${index}`.padEnd(1_000, 'x'));
const stateAt = (index: number, term = 1) => ({ index, term, confState: CONF });

/** Entries 1 to 30 in three segments. The only record of the vote in a group follows entry 25. */
function filled(): LogHarness {
  const h = new LogHarness();
  for (let i = 1; i <= 30; i++) h.append([large(i)], i === 25 ? { ...VOTE, commit: 25 } : null);
  h.advance(300);
  return h;
}

function flipEntry(h: LogHarness, index: number): void {
  for (const name of h.segments()) {
    const at = Buffer.from(h.disk.readSync(name, 0, 1 << 20)).indexOf(`\0${index}xxx`);
    if (at >= 0) h.disk.flip(name, at + 100, 1);
  }
}

function repair(h: LogHarness, state: ReturnType<typeof stateAt>): boolean {
  const salvaged = salvageLog(h.disk, OPTIONS, h.firstSegment, state);
  if (salvaged === null) return false;
  h.firstSegment = salvaged.writeSync();
  opened(h.restart());
  return true;
}

function scrub(h: LogHarness): string[] {
  const slices: LogSlice[] = [];
  while (slices.at(-1)?.isLast !== true) {
    h.log.scrub((slice) => slices.push(slice));
    h.tasks.run();
  }
  return slices.map(({ verdict }) => verdict.type).filter((type) => type !== 'intact');
}

test('a write that failed, but stayed in the page cache, survives a later power loss', () => {
  for (let seed = 1; seed <= 24; seed++) {
    const h = new LogHarness(seed);
    for (let i = 1; i < seed; i++) h.append([large(i)]);
    h.advance(300);
    h.disk.inject = () => ({ code: 'EIO', message: 'injected' });
    expect(() => h.append([large(seed)])).toThrow('EIO');
    h.append([large(opened(h.restart()).lastIndex + 1)]);
    expect([seed, opened(h.open(OPTIONS, h.disk.copy())).lastIndex]).toEqual([
      seed,
      h.log.lastIndex,
    ]);
  }
});

describe('at start-up', () => {
  test.each([
    [3, 25],
    [25, 25],
    [30, 30],
  ])('repairs entry %d with a state at index %d, and keeps the vote', (damaged, applied) => {
    const h = filled();
    const expected = h.all().slice(applied);
    flipEntry(h, damaged);
    expect(h.restart().ok).toBe(false);
    expect(repair(h, stateAt(applied))).toBe(true);
    expect([h.all(), h.log.hardState]).toEqual([expected, { ...VOTE, commit: applied }]);
  });

  test('rejects damage after the state, and a state that the log does not contain', () => {
    const h = filled();
    flipEntry(h, 26);
    for (const state of [stateAt(25), stateAt(31), stateAt(28, 2)])
      expect(repair(h, state)).toBe(false);
  });

  test('rejects damage after the mark, which may hide a vote', () => {
    const h = filled();
    h.append([large(31)], { term: 4, vote: 0x22n, commit: 31 });
    h.append([large(32)]);
    flipEntry(h, 31);
    expect([repair(h, stateAt(30)), repair(h, stateAt(32))]).toEqual([false, false]);
  });

  test.each([
    [3, 'EIO', true],
    [3, 'ESTALE', false],
    [27, 'EIO', false],
    [31, 'EIO', false],
  ])('if reading entry %d fails with %s, the repair returns %s', (index, code, isRepaired) => {
    const h = filled();
    // Only zeros follow this group, which the mark does not cover.
    h.append([entry(31, 1, `${'y'.repeat(9_000)}\x0031xxx`)]);
    const read = h.disk.readSync.bind(h.disk);
    h.disk.readSync = (...parts) => {
      const bytes = read(...parts);
      if (Buffer.from(bytes).includes(`\0${index}xxx`)) throw new ConclaveError(code, 'injected');
      return bytes;
    };
    expect([h.restart().ok, repair(h, stateAt(25))]).toEqual([false, isRepaired]);
  });

  test.each([0, 1, 2])('repeats a repair that a crash interrupted after %d writes', (writes) => {
    const h = filled();
    flipEntry(h, 3);
    const write = h.disk.writeSync.bind(h.disk);
    h.disk.writeSync = (...parts) => void (writes-- > 0 && write(...parts));
    salvageLog(h.disk, OPTIONS, 1, stateAt(25))?.writeSync();
    h.disk.writeSync = write;
    expect([h.restart().ok, repair(h, stateAt(25)), h.log.lastIndex]).toEqual([false, true, 30]);
  });

  test(`a repair never changes the vote or an entry after the state (SEED=${SEED})`, () => {
    const random = new Random(SEED);
    let repairs = 0;
    for (let round = 0; round < 150; round++) {
      const h = new LogHarness(round);
      let [term, commit] = [1, 1];
      h.append([large(1)], { term, vote: 0n, commit });
      for (let step = 0; step < 30; step++) {
        const last = h.log.lastIndex;
        if (random.chance(0.7)) h.append([large(last + 1, term)]);
        else {
          commit += random.below(last - commit + 1);
          h.append([large(commit + 1, ++term)], { term, vote: BigInt(step), commit });
        }
      }
      h.advance(300);
      const state = stateAt(commit, h.log.term(commit) ?? 0);
      const expected = [h.all().slice(commit), h.log.hardState];
      const name = random.pick(h.segments());
      const [kind, at] = [random.below(3), random.below(h.disk.size(name))];
      if (kind === 0) h.disk.removeSync(name);
      else if (kind === 1) h.disk.truncateSync(name, at);
      else h.disk.writeSync(name, at, [new Uint8Array(512)]);
      if (h.restart().ok || !repair(h, state)) continue;
      repairs++;
      expect([h.all(), h.log.hardState]).toEqual(expected);
    }
    expect(repairs).toBeGreaterThan(20);
  });
});

describe('while the log is open', () => {
  test('the scrub accepts an intact log with groups that exceed a slice', () => {
    const h = filled();
    for (const index of [31, 32]) h.append([entry(index, 1, 'x'.repeat(600_000))]);
    expect(scrub(h)).toEqual([]);
    h.restart();
    expect([scrub(h), h.log.damagedIndex]).toEqual([[], 0]);
  });

  test.each([3, 30])('the scrub finds damage to entry %d, and a cut removes it', (index) => {
    const h = filled();
    flipEntry(h, index);
    expect(scrub(h)).toEqual(['damaged']);
    h.append([large(31)]);
    h.cutTo(h.log.damagedIndex);
    expect(scrub(h)).toEqual([]);
    expect(opened(h.restart()).hardState).toMatchObject(VOTE);
    expect(h.all().at(-1)).toBe(text(large(31)));
  });

  test.each([
    ['EIO', 'damaged', 30],
    ['EMFILE', 'unknown', 0],
  ])('after %s, the verdict is %s', (code, type, damagedIndex) => {
    const h = filled();
    (h.disk as LogDisk).readUncached = (...[, , , done]) =>
      done({ code, message: code }, new Uint8Array(0));
    expect([scrub(h)[0], h.log.damagedIndex]).toEqual([type, damagedIndex]);
  });

  test('a read that finds damage does not stop the log', () => {
    const h = filled();
    flipEntry(h, 3);
    h.log.read(1, 5, 1 << 20, () => {});
    h.tasks.run();
    h.append([large(31)]);
    expect(h.log.damagedIndex).toBeGreaterThanOrEqual(3);
  });
});
