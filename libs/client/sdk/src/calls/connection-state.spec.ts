import { type ClientCallEvents, NO_CALL, Status } from '@conclave/base';
import { useOwnFakeTimers } from '@conclave/testkit/fake-timers';
import { ResponseHeader, WatchResponse, WatchService } from '@conclave/wire';
import { Client, type ClientOptions, type ClosableChannel } from '../index.js';

/** An endpoint that returns empty responses, and accepts watches. */
class FakeEndpoint implements ClosableChannel {
  mode: 'up' | 'frozen' | 'down' = 'up';
  /** If true, requests time out although health checks succeed. */
  isSlow = false;
  /** If false, new watches get no response, as at a gateway without a leader. */
  acceptsWatches = true;
  healthChecks = 0;
  readonly watches = new Set<ClientCallEvents>();
  readonly #held: (() => void)[] = [];

  open: ClosableChannel['open'] = (method, _metadata, timeoutMs, events) => {
    if (this.mode === 'down') {
      queueMicrotask(() => events.ended(Status.UNAVAILABLE, 'refused', 'unsent'));
      return NO_CALL;
    }
    const isWatch = method === WatchService.watch.path;
    if (isWatch) this.watches.add(events);
    if (method.includes('Health')) this.healthChecks++;
    const respond = (): void => {
      const created = { header: ResponseHeader.create(), created: true, watchId: 1 };
      if (isWatch && !this.acceptsWatches) return;
      if (isWatch) return events.message(WatchResponse.encode(WatchResponse.create(created)));
      events.message(new Uint8Array());
      events.ended(Status.OK, '');
    };
    const send = (): boolean => {
      if (timeoutMs !== null && (this.isSlow || this.mode === 'frozen')) {
        setTimeout(() => events.ended(Status.DEADLINE_EXCEEDED, 'deadline', 'lost'), timeoutMs);
      } else if (this.mode === 'frozen') this.#held.push(respond);
      else queueMicrotask(respond);
      return true;
    };
    return { ...NO_CALL, send, cancel: () => void this.watches.delete(events) };
  };

  thaw(): void {
    this.mode = 'up';
    for (const respond of this.#held.splice(0)) respond();
  }

  crash(): void {
    this.mode = 'down';
    this.close();
  }

  close(): void {
    for (const events of this.watches) events.ended(Status.UNAVAILABLE, 'reset', 'lost');
    this.watches.clear();
  }
}

let a: FakeEndpoint;
let b: FakeEndpoint;
let client: Client;
let seen: string[];

const callbacks = {
  onStale: () => void seen.push('stale'),
  onResume: () => void seen.push('resumed'),
};

function connect(urls: string[], options: ClientOptions = {}): void {
  client = new Client({ ...options, dial: (url) => (url === 'x://a' ? a : b) });
  client.setEndpoints(urls.map((name) => `x://${name}`));
  for (const name of ['connected', 'disconnected', 'endpointChanged'] as const) {
    client.on(name, ({ endpoint }) => seen.push(`${name} ${endpoint.at(-1)}`));
  }
}

/** Returns what was reported up to `ms` from now. */
async function after(ms: number): Promise<string[]> {
  await jest.advanceTimersByTimeAsync(ms);
  return seen.splice(0);
}

beforeEach(() => {
  useOwnFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
  [a, b, seen] = [new FakeEndpoint(), new FakeEndpoint(), []];
});
afterEach(async () => {
  client.close();
  const reported = await after(60_000);
  const timers = jest.getTimerCount();
  jest.useRealTimers();
  expect({ reported, timers, isConnected: client.isConnected }).toEqual({
    reported: [],
    timers: 0,
    isConnected: false,
  });
});

test('reports and logs a failover, and an outage once', async () => {
  const logger = { info: jest.fn(), warn: jest.fn() };
  connect(['a', 'b'], { logger });
  await client.kv.get('k');
  a.crash();
  await client.kv.get('k');
  expect(await after(0)).toEqual([
    'connected a',
    'disconnected a',
    'endpointChanged b',
    'connected b',
  ]);
  expect(client.isConnected).toBe(true);
  expect(logger.warn.mock.calls).toEqual([['@conclave/client: x://a is unavailable: refused']]);
  expect(logger.info).toHaveBeenCalledWith('@conclave/client: switched from x://a to x://b');
  b.crash();
  client.kv.get('k').catch(() => {});
  expect(await after(10_000)).toEqual(['disconnected b']);
  expect(client.isConnected).toBe(false);
});

test('a request to a chosen endpoint does not change the state', async () => {
  connect(['a', 'b']);
  await client.kv.get('k');
  await client.kv.get('k', { endpoint: 'x://b' });
  expect(await after(0)).toEqual(['connected a']);
});

test('off() removes a listener, and an unknown event is rejected', async () => {
  connect(['a']);
  const listener = jest.fn();
  await client.on('connected', listener).off('connected', listener).kv.get('k');
  expect([await after(0), listener.mock.calls]).toEqual([['connected a'], []]);
  expect(() => client.on('error' as never, listener)).toThrow('unknown event "error"');
});

test.each<[string, () => AsyncIterable<unknown>]>([
  ['watch()', () => client.watch('k', callbacks)],
  ['follow()', () => client.follow('k', callbacks)],
  ['values()', () => client.key('k').values(callbacks)],
  ['observe()', () => client.election('k').observe(callbacks)],
])('%s reports an outage once, and its end', async (_, start) => {
  connect(['a']);
  void (async () => {
    for await (const _item of start());
  })();
  expect(await after(0)).toEqual(['connected a']);
  a.crash();
  expect(await after(30_000)).toEqual(['disconnected a', 'stale']);
  a.mode = 'up';
  expect(await after(1_000)).toEqual(['connected a', 'resumed']);
});

test('an outage is reported while a range is read again after a compaction', async () => {
  connect(['a']);
  const values = client.key('k').values(callbacks).next();
  await after(0);
  a.mode = 'down';
  const compacted = WatchResponse.create({ watchId: 1, canceled: true, compactRevision: 9 });
  for (const events of a.watches) events.message(WatchResponse.encode(compacted));
  expect(await after(5_000)).toEqual(['disconnected a', 'stale']);
  a.mode = 'up';
  expect(await after(1_000)).toEqual(['connected a', 'resumed']);
  client.close();
  await values;
});

describe('with a watch', () => {
  async function watchAt(...urls: string[]): Promise<void> {
    connect(urls);
    await client.watch('k', callbacks).started;
    await after(0);
  }
  const MOVED = ['disconnected a', 'stale', 'endpointChanged b', 'connected b', 'resumed'];

  test('the watch and later requests leave a frozen endpoint within the request timeout', async () => {
    await watchAt('a', 'b');
    a.mode = 'frozen';
    expect(await after(5_100)).toEqual(MOVED);
    expect([a.watches.size, b.watches.size, client.endpoint]).toEqual([0, 1, 'x://b']);
  });

  test('a request that times out moves the watch sooner', async () => {
    await watchAt('a', 'b');
    a.mode = 'frozen';
    client.kv.put('k', '', { timeoutMs: 100 }).catch(() => {});
    expect(await after(2_100)).toEqual(MOVED);
  });

  test('neither an idle key nor a slow request moves the watch', async () => {
    await watchAt('a', 'b');
    a.isSlow = true;
    client.kv.put('k', '').catch(() => {});
    expect(await after(60_000)).toEqual([]);
    expect(a.watches.size).toBe(1);
    expect(a.healthChecks).toBeLessThanOrEqual(31);
  });

  test('a transport that throws for the health check keeps its watch', async () => {
    await watchAt('a', 'b');
    a.open = () => {
      throw new Error('unknown method');
    };
    expect(await after(60_000)).toEqual([]);
  });

  test('a successful health check does not end an outage in which watches are not served', async () => {
    await watchAt('a');
    a.acceptsWatches = false;
    a.close();
    expect(await after(30_000)).toEqual(['disconnected a', 'stale']);
  });

  test('the watch stays on the only endpoint, and is stale while that is frozen', async () => {
    await watchAt('a');
    const [stream] = a.watches;
    a.mode = 'frozen';
    expect(await after(9_000)).toEqual(['disconnected a', 'stale']);
    a.thaw();
    expect(await after(0)).toEqual(['connected a', 'resumed']);
    expect(a.watches.has(stream!)).toBe(true);
  });

  test('if health checks are late everywhere, each endpoint gets more time than the last', async () => {
    await watchAt('a', 'b');
    a.mode = b.mode = 'frozen';
    await after(14_000);
    expect([a.watches.size, b.watches.size]).toEqual([0, 1]);
    await after(2_000);
    expect([a.watches.size, b.watches.size]).toEqual([1, 0]);
  });
});

test('without a watch, a timeout is an outage only if the endpoint is frozen', async () => {
  connect(['a']);
  await client.kv.get('k');
  a.isSlow = true;
  client.kv.put('k', '').catch(() => {});
  expect(await after(10_000)).toEqual(['connected a']);
  a.mode = 'frozen';
  client.kv.put('k', '').catch(() => {});
  expect(await after(7_000)).toEqual(['disconnected a']);
});
