import type { AssembledNode } from '@conclave/node';
import { attachFeed } from './attach-feed.js';
import { FEED_LIMITS, type FeedOptions } from './options.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => {
  jest.clearAllTimers();
  jest.useRealTimers();
});

function serve(isLearner: boolean) {
  const gauges = new Set<string>();
  const replica = { isLearner, memberId: 1n, clock: { monotonicMs: () => 0 } };
  const node = {
    config: { name: 'm1' },
    member: { replica },
    opened: { home: { joinFile: { read: () => null } } },
    telemetry: { gauge: (name: string) => gauges.add(name), count: () => undefined },
  };
  const options = { stream: 'CONCLAVE', leaseTtlS: 5 } as FeedOptions;
  const attachment = attachFeed(node as unknown as AssembledNode, options);
  attachment.serving?.();
  return { attachment, replica, isStarted: () => gauges.has('conclave_feed_stopped_seconds') };
}

test('starts the feed on a voter immediately', () => {
  expect(serve(false).isStarted()).toBe(true);
});

test('starts the feed on a learner only after its promotion', () => {
  const { replica, isStarted } = serve(true);
  expect(isStarted()).toBe(false);
  jest.advanceTimersByTime(100 * FEED_LIMITS.pollMs);
  expect(isStarted()).toBe(false);
  replica.isLearner = false;
  jest.advanceTimersByTime(FEED_LIMITS.pollMs);
  expect(isStarted()).toBe(true);
});

test('does not start the feed on a learner that is promoted during its shutdown', () => {
  const { attachment, replica, isStarted } = serve(true);
  void attachment.beginShutdown?.();
  replica.isLearner = false;
  jest.advanceTimersByTime(FEED_LIMITS.pollMs);
  expect(isStarted()).toBe(false);
});
