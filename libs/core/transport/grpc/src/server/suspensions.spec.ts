import { Suspensions } from './suspensions.js';

/** Runs 100 connections for a minute. Each wastes `wastedMs` whenever it resumes. Returns how often each did. */
function resumptions(wastedMs: number, hasBacklog: boolean): number[] {
  const suspensions = new Suspensions();
  const connections = Array.from({ length: 100 }, () => ({
    isSuspended: false,
    resumed: 0,
    setSuspended(isSuspended: boolean) {
      this.isSuspended = isSuspended;
      this.resumed += Number(!isSuspended);
    },
  }));
  for (let nowMs = 0; nowMs < 60_000; nowMs += 10) {
    for (const one of connections.filter(({ isSuspended }) => !isSuspended)) {
      suspensions.waste(wastedMs, nowMs);
      suspensions.add(one, nowMs);
    }
    suspensions.poll(hasBacklog, nowMs);
  }
  return [...new Set(connections.map(({ resumed }) => resumed))];
}

test('connections resume in turn, and waste 15% of the time', () => {
  expect(resumptions(10, false)).toEqual([9, 8]);
});

test('every connection resumes after 15 s, even if the backlog remains', () => {
  expect(resumptions(10, true)).toEqual([3]);
});

test.each([
  [10, false],
  [30, true],
])('failed calls that take %i%% of the time cause a suspension: %s', (ms, expected) => {
  const suspensions = new Suspensions();
  expect(Array.from({ length: 20 }, (_, i) => suspensions.waste(ms, 100 * i)).includes(true)).toBe(
    expected,
  );
});
