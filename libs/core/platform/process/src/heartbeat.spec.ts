import { type LogFields, NO_PROBE, type Probe } from '@conclave/base';
import { StallReporter } from './heartbeat.js';

const HEARTBEAT_MS = 100;

function stalls(): { lines: (LogFields | undefined)[]; report: StallReporter } {
  const lines: (LogFields | undefined)[] = [];
  const probe: Probe = { ...NO_PROBE, log: (_level, _message, fields) => void lines.push(fields) };
  return { lines, report: new StallReporter(HEARTBEAT_MS, probe) };
}

test('does not log a delay shorter than two heartbeats', () => {
  const { lines, report } = stalls();
  for (let nowMs = 0; nowMs < 60_000; nowMs += 200) report.record(190, nowMs);
  expect(lines).toEqual([]);
});

test('logs a long delay immediately', () => {
  const { lines, report } = stalls();
  report.record(250.4, 1_000);
  expect(lines).toEqual([{ took: '250ms', times: 1 }]);
});

test('summarizes further delays every ten seconds with their maximum and count', () => {
  const { lines, report } = stalls();
  report.record(300, 1_000);
  for (const [lateMs, nowMs] of [
    [400, 3_000],
    [900, 5_000],
    [250, 10_999],
  ] as const) {
    report.record(lateMs, nowMs);
  }
  expect(lines).toHaveLength(1);
  report.record(0, 11_000);
  expect(lines[1]).toEqual({ took: '900ms', times: 3 });
  report.record(0, 30_000);
  expect(lines).toHaveLength(2);
});
