import { type Pinger, PING_INTERVAL_MS_MIN, ClientKeepalive } from './keepalive.js';

let events: string[];
let keepalive: ClientKeepalive;

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['setImmediate'] });
  events = [];
  const pinger: Pinger = {
    hasOpenCalls: true,
    ping: () => void events.push('ping'),
    onPingTimeout: () => void events.push('silent'),
  };
  keepalive = new ClientKeepalive(pinger, 1);
  keepalive.start();
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
});

afterEach(() => {
  keepalive.stop();
  jest.useRealTimers();
});

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('reports a timeout if a ping is not acknowledged within the interval', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  await nextIteration();
  expect(events).toEqual(['ping', 'silent']);
});

test('accepts an acknowledgment that was unread when the timer fired', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  // Sockets are read after the timers of an iteration.
  keepalive.onReceived();
  await nextIteration();
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  expect(events).toEqual(['ping', 'ping']);
});
