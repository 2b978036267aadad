import { encodeUtf8 } from '@conclave/base';
import type { WatchBatch } from '@conclave/sdk';
import { ChangeFeed, type ChangeSource, RevisionTimes } from './change-feed.js';

const ROWS_MAX = 1_000;

const NOW = 99_000;

function batch(revision: number): WatchBatch {
  const entry = { keyBytes: encodeUtf8('k'), value: new Uint8Array(), version: revision };
  return { revision, events: [{ type: 'put', entry, previous: null, revision }] } as never;
}

/** Yields `count` revisions, and counts how many were consumed. */
class Revisions implements ChangeSource {
  taken = 0;
  readonly requested: number[] = [];
  readonly #count: number;

  constructor(count: number) {
    this.#count = count;
  }

  get batches(): AsyncIterable<WatchBatch> {
    return this.#generate();
  }

  async *#generate(): AsyncGenerator<WatchBatch> {
    while (this.taken < this.#count) yield Promise.resolve(batch(++this.taken));
  }

  times(revision: number): Promise<RevisionTimes> {
    this.requested.push(revision);
    const moments = [
      { revision: 1, timeMs: 1_000 },
      { revision: 3, timeMs: 5_000 },
    ];
    return Promise.resolve(new RevisionTimes(moments, 4));
  }
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('freezes the rows during a pause without losing changes', async () => {
  const feed = new ChangeFeed({ changed() {}, failed() {} }, () => NOW);
  feed.pause();
  const source = new Revisions(ROWS_MAX - 1);
  await feed.read(source);
  expect([feed.rows(9), feed.bufferedCount, feed.isFull]).toEqual([[], ROWS_MAX - 1, false]);
  feed.resume();
  expect(feed.rows(ROWS_MAX).map(({ revision }) => revision)).toEqual(
    Array.from({ length: ROWS_MAX - 1 }, (_, i) => ROWS_MAX - 1 - i),
  );
});

test('stops reading when the buffer is full, until resumed', async () => {
  const feed = new ChangeFeed({ changed() {}, failed() {} }, () => NOW);
  feed.pause();
  const source = new Revisions(ROWS_MAX + 500);
  const done = feed.read(source);
  while (!feed.isFull) await settled();
  await settled();
  expect([source.taken, feed.bufferedCount]).toEqual([ROWS_MAX, ROWS_MAX]);
  feed.resume();
  await done;
  expect([feed.log.count, feed.bufferedCount]).toEqual([ROWS_MAX + 500, 0]);
  expect(source.requested).toEqual([0, ROWS_MAX]);
});

test('uses the recorded time for past changes and the current time for new ones', async () => {
  const feed = new ChangeFeed({ changed() {}, failed() {} }, () => NOW);
  await feed.read(new Revisions(5));
  expect(feed.rows(5).map(({ timeMs }) => timeMs)).toEqual([NOW, 5_000, 5_000, 3_000, 1_000]);
});

test('reports an error from the source', async () => {
  const failed = jest.fn();
  const source = { ...new Revisions(1), times: () => Promise.reject(new Error('gone')) };
  await new ChangeFeed({ changed() {}, failed }).read(source as unknown as ChangeSource);
  expect(failed).toHaveBeenCalledWith(new Error('gone'));
});
