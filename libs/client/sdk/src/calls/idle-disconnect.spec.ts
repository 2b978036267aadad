import { IdleDisconnect } from './idle-disconnect.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('disconnects once, after a full interval without use', () => {
  const disconnect = jest.fn();
  const idle = new IdleDisconnect(disconnect);
  idle.retain();
  idle.schedule();
  jest.advanceTimersByTime(5_000);
  idle.release();
  idle.retain();
  idle.release();
  jest.advanceTimersByTime(1_000);
  expect(disconnect).not.toHaveBeenCalled();
  jest.advanceTimersByTime(5_000);
  expect(disconnect).toHaveBeenCalledTimes(1);
});
