import { Status } from '@conclave/base';
import { ReconnectMonitor } from './reconnect-monitor.js';

const REVOKED = 'the server at https://a rejected the connection: certificate serial 1f revoked';

test('a revocation is final only for a command that has been served', () => {
  const monitor = new ReconnectMonitor(3, jest.fn());
  expect(monitor.ended(Status.UNAVAILABLE, REVOKED, false)).toBe(Status.UNAVAILABLE);
  monitor.responded();
  expect(monitor.ended(Status.UNAVAILABLE, 'lost', false)).toBe(Status.UNAVAILABLE);
  expect(monitor.ended(Status.UNAVAILABLE, REVOKED, true)).toBe(Status.PERMISSION_DENIED);
});

test('each outage of all endpoints is reported once, and a failover is not', () => {
  const warn = jest.fn();
  const monitor = new ReconnectMonitor(3, warn);
  const warningsAfter = (failures: number, hasDeadline = false): number => {
    monitor.responded();
    for (let i = 0; i < failures; i++) monitor.ended(Status.UNAVAILABLE, 'lost', hasDeadline);
    return warn.mock.calls.length;
  };
  expect([3, 3, 4, 20].map((failures) => warningsAfter(failures))).toEqual([0, 0, 1, 2]);
  expect(warningsAfter(20, true)).toBe(2);
});
