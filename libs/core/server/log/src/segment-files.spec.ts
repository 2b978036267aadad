import { CONF, LogHarness, entry } from './testing/log-harness.js';

const SEGMENT = '0000000000000001';

/** A log with one marked entry, whose second entry is written during a copy. */
function copiedLog() {
  const h = new LogHarness();
  const copy = { number: 0 };
  Object.assign(h.disk, { copyNumber: () => copy.number });
  h.append([entry(1, 1)]);
  h.advance(200);
  const earlySegment = h.disk.readSync(SEGMENT, 0, h.disk.size(SEGMENT)).slice();
  const listed = h.disk.list();
  copy.number = 1;
  h.append([entry(2, 1)]);
  h.advance(200);
  const marks = (): string[] => h.disk.list().filter((name) => name.startsWith('mark'));
  const loseSecondEntry = (): void => {
    h.disk.writeSync(SEGMENT, 0, [earlySegment]);
    h.disk.syncSync(SEGMENT);
  };
  return { h, copy, listed, marks, loseSecondEntry };
}

test('a copy opens if it has read the mark later than the segment', () => {
  const { h, listed, loseSecondEntry } = copiedLog();
  loseSecondEntry();
  for (const name of h.disk.list()) if (!listed.includes(name)) h.disk.removeSync(name);
  expect(h.restart()).toMatchObject({ ok: true, recovered: { lastIndex: 1 } });
});

test('a truncation of the original is detected during a copy', () => {
  const { h, loseSecondEntry } = copiedLog();
  loseSecondEntry();
  expect(h.restart()).toMatchObject({ ok: false, code: 'shorter-than-mark' });
});

test('each listing gets a new file, and the mark returns to its own file after the copy', () => {
  const { h, copy, marks, loseSecondEntry } = copiedLog();
  copy.number = 2;
  h.append([entry(3, 1)]);
  h.advance(200);
  expect(marks()).toHaveLength(3);
  copy.number = 0;
  h.advance(200);
  expect(marks()).toEqual(['mark']);
  loseSecondEntry();
  expect(h.restart()).toMatchObject({ ok: false, code: 'shorter-than-mark' });
});

test('recovery after a crash during a copy moves the mark back to its own file', () => {
  const { h, marks, loseSecondEntry } = copiedLog();
  expect(h.restart()).toMatchObject({ ok: true, recovered: { lastIndex: 2 } });
  expect(marks()).toEqual(['mark']);
  loseSecondEntry();
  expect(h.restart()).toMatchObject({ ok: false, code: 'shorter-than-mark' });
});

test('a power loss after a process crash damages at most one copy of the mark', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const h = new LogHarness(seed);
    const startMark = (index: number): void => {
      h.append([entry(index, 1)]);
      h.log.tick((h.nowMs += 100));
    };
    startMark(1);
    h.restart();
    startMark(2);
    h.disk.losePower();
    expect([seed, h.restart()]).toMatchObject([seed, { ok: true, recovered: { lastIndex: 2 } }]);
  }
});

describe('a preallocation that is too slow', () => {
  /** The disk finishes a preallocation only if it is expedited. */
  function slowLog(): LogHarness {
    const h = new LogHarness();
    const create = h.disk.create.bind(h.disk);
    const pending = new Map<string, () => void>();
    h.disk.create = (name, ...rest) => void pending.set(name, () => create(name, ...rest));
    const expedite = (name: string): void => {
      pending.get(name)?.();
      pending.delete(name);
    };
    Object.assign(h.disk, { expedite });
    h.restart();
    h.append([entry(1, 1)], { term: 1, vote: 0n, commit: 0 });
    expect(h.segments()).toEqual([SEGMENT]);
    return h;
  }

  test('ends before the active segment is full', () => {
    const h = slowLog();
    h.append([entry(2, 1, 'x'.repeat(9_000))]);
    expect(h.segments()).toHaveLength(2);
  });

  test('does not delay an append that needs the segment', () => {
    const h = slowLog();
    h.append([entry(2, 1, 'x'.repeat(14_000))]);
    expect(h.restart()).toMatchObject({ ok: true, recovered: { lastIndex: 2 } });
  });

  test.each(['reset', 'close'])('does not delay %s', (operation) => {
    const { log, tasks } = slowLog();
    const done = jest.fn();
    if (operation === 'close') log.close(done);
    else log.reset({ index: 9, term: 1, confState: CONF }, (_, published) => published(null), done);
    tasks.run();
    expect(done.mock.calls).toEqual([[null]]);
  });
});
