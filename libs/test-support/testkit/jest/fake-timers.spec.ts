import { AsyncResource } from 'node:async_hooks';
import { useOwnFakeTimers } from './fake-timers.js';

const real = { setTimeout, setInterval, setImmediate };
const background = new AsyncResource('background');

afterEach(() => jest.useRealTimers());

test('a timer of the test is fake', async () => {
  useOwnFakeTimers();
  const fired = jest.fn();
  await Promise.resolve().then(() => setTimeout(fired, 60_000));
  expect(jest.getTimerCount()).toBe(1);
  jest.advanceTimersByTime(60_000);
  expect(fired).toHaveBeenCalledTimes(1);
});

test('a timer of background work is real', async () => {
  useOwnFakeTimers();
  const fired = new Promise((done) => background.runInAsyncScope(() => setTimeout(done, 0)));
  expect(jest.getTimerCount()).toBe(0);
  await fired;
});

test('useRealTimers restores every function', () => {
  useOwnFakeTimers({ doNotFake: ['setImmediate'] });
  jest.useRealTimers();
  expect({ setTimeout, setInterval, setImmediate }).toEqual(real);
});
