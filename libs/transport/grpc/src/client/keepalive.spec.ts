import { type Pinger, PING_INTERVAL_MS_MIN, SignsOfLife } from './keepalive.js';

let told: string[];
let life: SignsOfLife;

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['setImmediate'] });
  told = [];
  const pinger: Pinger = {
    hasOpenCalls: true,
    ping: () => void told.push('ping'),
    silent: () => void told.push('silent'),
  };
  life = new SignsOfLife(pinger, 1);
  life.start();
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
});

afterEach(() => {
  life.stop();
  jest.useRealTimers();
});

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a server that answers no ping before the next is due is given up', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  await turn();
  expect(told).toEqual(['ping', 'silent']);
});

test('an answer that this process was too busy to read counts', async () => {
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  // Sockets are read behind the timers of a turn.
  life.answered();
  await turn();
  jest.advanceTimersByTime(PING_INTERVAL_MS_MIN);
  expect(told).toEqual(['ping', 'ping']);
});
