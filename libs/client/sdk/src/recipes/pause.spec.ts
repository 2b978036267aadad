import { LinkedAbortController } from './pause.js';

test('abortAfter(Infinity) does not abort after the maximum timer delay', () => {
  jest.useFakeTimers();
  const wait = new LinkedAbortController().abortAfter(Infinity, () => new Error('late'));
  jest.advanceTimersByTime(2 ** 31);
  expect(wait.signal.aborted).toBe(false);
  jest.useRealTimers();
});
