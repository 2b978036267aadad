import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { KeyHistory } from './key-history.js';

/** The example from key-history.ts. */
function example(): KeyHistory {
  const history = new KeyHistory('k');
  put(history, 2, 0, 0n);
  put(history, 3, 0, 0n);
  tombstone(history, 4, 0);
  put(history, 6, 0, 5n);
  put(history, 7, 0, 0n);
  return history;
}

function restore(
  history: KeyHistory,
  ...[main, sub, create, version, lease, isTombstone]: [
    number,
    number,
    number,
    number,
    bigint,
    boolean,
  ]
): boolean {
  return history.add({
    main,
    sub,
    create,
    version,
    lease,
    tombstone: isTombstone,
    crc: -main,
    size: main,
  });
}

function put(history: KeyHistory, main: number, sub: number, lease: bigint): void {
  const last = history.alive ? history.version(history.length - 1) : { create: main, version: 0 };
  restore(history, main, sub, last.create, last.version + 1, lease, false);
}

function tombstone(history: KeyHistory, main: number, sub: number): void {
  restore(history, main, sub, 0, 0, 0n, true);
}

const text = (h: KeyHistory): string =>
  Array.from({ length: h.length }, (_, i) => {
    const v = h.version(i);
    return `${v.main}.${v.sub}:${v.create}/${v.version}${v.tombstone ? 't' : ''}${v.lease || ''}`;
  }).join(' ');

describe('KeyHistory', () => {
  it('increments versions within a generation and restarts after a tombstone', () => {
    expect(text(example())).toBe('2.0:2/1 3.0:2/2 4.0:0/0t 6.0:6/15 7.0:6/2');
  });

  it('a read sees the newest entry at or below its revision, unless it is a tombstone', () => {
    const seen = [1, 2, 3, 4, 5, 6, 7, 8].map((revision) => example().aliveAt(revision));
    expect(seen).toEqual([-1, 0, 1, -1, -1, 3, 4, 4]);
  });

  it.each([
    [1, '2.0:2/1 3.0:2/2 4.0:0/0t 6.0:6/15 7.0:6/2'],
    [3, '3.0:2/2 4.0:0/0t 6.0:6/15 7.0:6/2'],
    [4, '4.0:0/0t 6.0:6/15 7.0:6/2'],
    [5, '6.0:6/15 7.0:6/2'],
    [7, '7.0:6/2'],
  ])('compaction at %i matches the documented example', (revision, expected) => {
    const history = example();
    history.cut(history.droppedBy(revision));
    expect(text(history)).toBe(expected);
  });

  it.each([
    [9, 9, -1, [7, 6, 4, 3, 2]],
    [6, 2, -1, [6, 4]],
    [9, 9, 3, [7, 6, 4, 3]],
    [9, 9, 5, [7, 6]],
    [1, 9, -1, []],
  ])(
    'lists changes up to revision %i with limit %i and compact revision %i',
    (max, limit, compacted, revisions) => {
      const changes = example().changes(max, limit, compacted);
      expect(changes.map(({ main }) => main)).toEqual(revisions);
    },
  );

  it('a delete and a put in one transaction count as one change', () => {
    const history = new KeyHistory('k');
    put(history, 2, 0, 0n);
    tombstone(history, 3, 0);
    put(history, 3, 1, 0n);
    const changes = history.changes(3, 9, -1).map(({ main, version }) => [main, version]);
    expect(changes).toEqual([
      [3, 1],
      [2, 1],
    ]);
  });

  it('retains every entry written at the compact revision', () => {
    const history = new KeyHistory('k');
    put(history, 2, 0, 0n);
    put(history, 3, 1, 0n);
    tombstone(history, 3, 4);
    expect([history.droppedBy(3), history.droppedBy(4)]).toEqual([1, 3]);
    expect([history.exact(3, 1), history.exact(3, 4), history.exact(3, 2)]).toEqual([1, 2, -1]);
  });

  it.each([
    ['of an earlier revision', 6, 0, 3, false],
    ['of the same revision and sub', 7, 0, 3, false],
    ['that skips a version', 8, 0, 4, false],
    ['that begins a generation inside one', 8, 0, 1, false],
  ])('rejects a restored version %s', (_what, main, sub, version, isTombstone) => {
    const history = example();
    expect(restore(history, main, sub, 6, version, 0n, isTombstone)).toBe(false);
    expect(text(history)).toBe(text(example()));
  });

  it('rejects two consecutive restored tombstones', () => {
    const history = new KeyHistory('k');
    expect(restore(history, 4, 0, 0, 0, 0n, true)).toBe(true);
    expect(restore(history, 5, 0, 0, 0, 0n, true)).toBe(false);
    expect(restore(history, 5, 0, 5, 2, 0n, false)).toBe(false);
    expect(restore(history, 5, 0, 5, 1, 0n, false)).toBe(true);
    expect(text(history)).toBe('4.0:0/0t 5.0:5/1');
  });

  it('can be restored from its versions after any compaction', () => {
    const seed = testSeed(process.env);
    const random = new Random(seed);
    for (let round = 0; round < 300; round++) {
      const history = new KeyHistory('k');
      let alive = false;
      for (let main = 2, n = random.below(30); n > 0; n--, main += 1 + random.below(3)) {
        if (alive && random.chance(0.3)) tombstone(history, main, 0);
        else put(history, main, 0, random.chance(0.2) ? 3n : 0n);
        alive = history.aliveAt(main) >= 0;
      }
      history.cut(history.droppedBy(random.below(40)));
      const again = new KeyHistory('k');
      for (let i = 0; i < history.length; i++) again.add(history.stored(i));
      if (text(again) !== text(history)) throw new Error(`SEED=${seed}: ${text(history)}`);
    }
  });
});
