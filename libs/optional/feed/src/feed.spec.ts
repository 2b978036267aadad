import { type CallHandler, NO_PROBE, Status, encodeUtf8, rejectCall } from '@conclave/base';
import { KeyValue, RangeResponse, ResponseHeader } from '@conclave/wire';
import { claimValue } from './feed-status.js';
import { Feed } from './feed.js';
import { NatsStream } from './nats-stream.js';
import { FEED_LIMITS, type FeedOptions } from './options.js';

let feed: Feed;
let store: { revision: number; claim: string | null; hasLeader: boolean; reads: number };
let stopReasons: Set<unknown>;

const handler: CallHandler = {
  open(call) {
    store.reads++;
    if (!store.hasLeader) return rejectCall(call, Status.UNAVAILABLE, 'no leader');
    const header = ResponseHeader.create({ revision: store.revision });
    const kvs = store.claim === null ? [] : [KeyValue.create({ value: encodeUtf8(store.claim) })];
    call.send(RangeResponse.encode(RangeResponse.create({ header, kvs })));
    return rejectCall(call, Status.OK, '');
  },
};

beforeEach(async () => {
  jest.useFakeTimers();
  jest.spyOn(NatsStream, 'open').mockReturnValue(new Promise(() => {}));
  store = { revision: 2, claim: 'other', hasLeader: true, reads: 0 };
  stopReasons = new Set();
  feed = new Feed({ stream: 'CONCLAVE', leaseTtlS: 5 } as FeedOptions, {
    handler,
    name: 'm1',
    nowMs: () => Date.now(),
    localRevision: () => (store.hasLeader ? store.revision : null),
    probe: {
      ...NO_PROBE,
      gauge(name, value, labels) {
        if (name === 'conclave_feed_stopped_seconds' && value > 0)
          stopReasons.add(labels?.['reason']);
      },
    },
  });
  await jest.advanceTimersByTimeAsync(2_000);
});
afterEach(async () => {
  await feed.stop();
  jest.useRealTimers();
});

test('an idle feed does not read the claim while the store is unchanged', () => {
  jest.advanceTimersByTime(FEED_LIMITS.idlePollMs / 2);
  expect([store.reads, ...stopReasons]).toEqual([1]);
});

test.each([
  ['the publisher has stopped', { revision: 3, claim: claimValue('other', 'full') }, 'full', 1_000],
  ['the claim is free', { revision: 3, claim: null }, 'disconnected', 1_000],
  ['the member has no leader', { hasLeader: false }, 'store', 6_000],
])('an idle feed notices that %s', (_what, change, reason, withinMs) => {
  Object.assign(store, change);
  jest.advanceTimersByTime(withinMs);
  expect([...stopReasons]).toEqual([reason]);
});
