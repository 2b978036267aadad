import type { TopResult } from '@conclave/insight';
import { TaskQueue } from '@conclave/testkit';
import { TopReporter, type TopPorts } from './top.js';

const NO_TRAFFIC: TopPorts['traffic'] = {
  clients: () => [],
  prefixes: () => [],
  markRead: () => 0,
};

/** Each scan of this store finds one more key, and its watch receives one event per millisecond. */
class Member {
  readonly tasks = new TaskQueue();
  nowMs = 1_000;
  scans = { keys: 0, watches: 0 };
  readonly top = new TopReporter({
    clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs },
    traffic: NO_TRAFFIC,
    store: {
      survey: (_depth, done) => {
        const keys = ++this.scans.keys;
        const sizes = { keys, versions: keys, prefixes: [], other: { keys: 0, versions: 0 } };
        this.tasks.yieldTo(() => done(sizes));
      },
    },
    watches: {
      survey: (done) => {
        this.scans.watches++;
        const sums = { watchers: 1, lagging: 0, events: this.nowMs, bytes: 0 };
        const ranges = [{ key: 'a', end: '', ...sums }];
        this.tasks.yieldTo(() => done({ ranges, other: { watchers: 0 } }));
      },
    },
  });

  /** Sends concurrent requests, and returns the key and event counts of each response. */
  request(depths: readonly number[]): readonly (readonly [number, number] | null)[] {
    const results: ([number, number] | null)[] = [];
    const onResult = (top: TopResult | null): void => {
      const page = top === null ? null : JSON.parse(top.json);
      results.push(page === null ? null : [page.keys, page.watches[0].events]);
    };
    for (const depth of depths) this.top.get(depth, 10, onResult);
    this.tasks.run();
    return results;
  }
}

test('counts watches for every request, and keys at most every ten seconds', () => {
  const member = new Member();
  expect(member.request([2])).toEqual([[1, 1_000]]);
  member.nowMs += 500;
  expect(member.request([2])).toEqual([[1, 1_500]]);
  member.nowMs += 9_000;
  expect(member.request([2])).toEqual([[1, 10_500]]);
  member.nowMs += 500;
  expect(member.request([2])).toEqual([[2, 11_000]]);
});

test('concurrent requests share one scan, and those over the limit are rejected', () => {
  const member = new Member();
  const results = member.request(Array.from({ length: 70 }, () => 2));
  expect(results.filter((one) => one === null)).toHaveLength(6);
  expect(member.scans).toEqual({ keys: 1, watches: 1 });
  expect(member.request([2, 1, 1]).map((one) => one?.[0])).toEqual([1, 2, 2]);
});
