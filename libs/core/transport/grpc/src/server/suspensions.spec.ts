import { NO_PROBE } from '@conclave/base';
import { Suspensions } from './suspensions.js';

class Connection {
  peer = { address: '10.0.0.1:1' };
  readonly isSuspendable = true;
  unanswered = 0;
  readonly allowed: number[] = [];
  countUnanswered = (): number => this.unanswered;
  allowStreams = (count: number): void => void this.allowed.push(count);

  get isSuspended(): boolean {
    return this.allowed.at(-1) === 0;
  }
}

/** Suspends 100 connections, and calls `resumed` every 10 ms for those that have resumed. */
function run(
  ms: number,
  hasBacklog: boolean,
  resumed: (one: Connection, suspensions: Suspensions, nowMs: number) => void,
): Connection[] {
  const suspensions = new Suspensions(NO_PROBE);
  const connections = Array.from({ length: 100 }, () => new Connection());
  for (const one of connections) suspensions.add(one, 1, 0);
  for (let nowMs = 0; nowMs < ms; nowMs += 10) {
    suspensions.poll(hasBacklog, nowMs);
    for (const one of connections.filter(({ isSuspended }) => !isSuspended)) {
      suspensions.received(one, nowMs);
      resumed(one, suspensions, nowMs);
    }
  }
  return connections;
}

/** Returns how often the connections resume in a minute, if each then wastes 10 ms. */
function resumptions(hasBacklog: boolean): number[] {
  const connections = run(59_000, hasBacklog, (one, suspensions, nowMs) => {
    suspensions.waste(10, nowMs);
    suspensions.add(one, 1, nowMs);
  });
  return [...new Set(connections.map(({ allowed }) => allowed.filter(Boolean).length))];
}

test('connections resume in turn, and waste 10% of the time', () => {
  expect(resumptions(false)).toEqual([6, 5]);
});

test('every connection resumes after 15 s, even if the backlog remains', () => {
  expect(resumptions(true)).toEqual([3]);
});

test.each([
  [0, 100],
  [50, 8],
])('if each has %i unanswered calls, %i connections resume in 2 s', (calls, expected) => {
  const connections = run(2_000, false, (one) => (one.unanswered = calls));
  expect(connections.filter((one) => !one.isSuspended)).toHaveLength(expected);
});

test('the stream limit rises in steps, and is then removed', () => {
  for (const { allowed } of run(6_000, false, () => {}))
    expect(allowed).toEqual([0, ...Array<number>(10).fill(256), Infinity]);
});

test.each([
  [8, false],
  [30, true],
])('failed calls that take %i%% of the time cause a suspension: %s', (ms, expected) => {
  const suspensions = new Suspensions(NO_PROBE);
  expect(Array.from({ length: 20 }, (_, i) => suspensions.waste(ms, 100 * i)).includes(true)).toBe(
    expected,
  );
});

test('suspensions are reported with the busiest address, until the connections have closed', () => {
  const [log, gauge] = [jest.fn(), jest.fn()];
  const suspensions = new Suspensions({ ...NO_PROBE, log, gauge });
  const connections = ['a:1', 'b:1', 'b:2'].map((address) =>
    Object.assign(new Connection(), { peer: { address } }),
  );
  for (const one of connections) suspensions.add(one, 10, 1_000);
  expect(suspensions.poll(true, 1_010)).toBe(true);
  expect(log.mock.calls).toMatchObject([
    ['warn', expect.any(String), { 'busiest-client': 'b', 'busiest-client-share': '67%' }],
  ]);
  for (const one of connections) suspensions.closed(one);
  expect(suspensions.poll(true, 7_000)).toBe(false);
  expect(gauge).toHaveBeenLastCalledWith('conclave_overloaded', 0, { type: 'call' });
});
