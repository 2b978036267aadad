import { Backoff, backoffMs, withJitter } from './backoff.js';

describe('backoff', () => {
  it('doubles the delay up to the maximum', () => {
    const delays = [0, 1, 2, 3, 5_000].map((retries) => backoffMs(retries, 100, 500));
    expect(delays).toEqual([100, 200, 400, 500, 500]);
  });

  it('shortens a delay by at most half', () => {
    expect([0, 0.5].map((fraction) => withJitter(100, fraction))).toEqual([50, 75]);
  });

  it('is active until the delay ends, and starts over after a reset', () => {
    const backoff = new Backoff(100, 500);
    backoff.start(0);
    backoff.start(1_000);
    expect([backoff.isActive(1_199), backoff.isActive(1_200)]).toEqual([true, false]);
    backoff.reset();
    expect([backoff.isActive(0), backoff.next()]).toEqual([false, 100]);
  });
});
