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

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a server that answers no ping before the next is due is given up', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  await turn();
  expect(events).toEqual(['ping', 'silent']);
});

test('an answer that this process was too busy to read counts', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  // Sockets are read behind the timers of a turn.
  keepalive.onReceived();
  await turn();
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  expect(events).toEqual(['ping', 'ping']);
});
