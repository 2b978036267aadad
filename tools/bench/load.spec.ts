import { Load } from './load.js';

beforeEach(() => jest.useFakeTimers({ doNotFake: ['queueMicrotask'] }));
afterEach(() => jest.useRealTimers());

const delay = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

test('a closed loop sends each request once, and counts rejections', async () => {
  const sent: number[] = [];
  const load = new Load({ clients: 7, total: 50 }, async (_, index) => {
    sent.push(index);
    if (index % 10 === 0) throw new Error('rejected');
  });
  await expect(load.checked()).rejects.toThrow('5 of 50 requests failed: rejected');
  expect(sent).toEqual([...Array(50).keys()]);
});

test('an open loop keeps its rate, and counts latency from the time a request was due', async () => {
  const load = new Load({ clients: 1, rate: 100, seconds: 1 }, async (_, index) => {
    if (index === 0) await delay(500);
  });
  await jest.advanceTimersByTimeAsync(1_100);
  expect(await load.done).toMatchObject({ sent: 100, failed: 0, unsent: 0 });
  expect(load.latencyMs(75)).toBeCloseTo(250, -1);
});

test('requests without a response fail, and those that were never sent are reported', async () => {
  const load = new Load({ clients: 3, rate: 10, seconds: 1 }, () => new Promise(() => undefined));
  await jest.advanceTimersByTimeAsync(11_100);
  expect(await load.done).toMatchObject({ succeeded: 0, failed: 3, unsent: 7 });
});
