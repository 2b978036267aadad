import { BUSIEST_CLIENT_METRIC, NO_PROBE, type Probe } from '@conclave/base';
import { FlowTable } from './flow.js';
import { QueueReport } from './queue-report.js';

test('one series names the busiest client, for as long as the overload is reported', () => {
  const shares = new Map<string | undefined, number>();
  const probe: Probe = {
    ...NO_PROBE,
    gauge: (name, value, labels) =>
      name === BUSIEST_CLIENT_METRIC && shares.set(labels?.['client'], value),
    remove: (_name, labels) => shares.delete(labels['client']),
  };
  const report = new QueueReport(probe, 'list');
  const period = (nowMs: number, name: string, isRejecting: boolean): unknown[] => {
    if (isRejecting) report.rejected('delay');
    const flows = new FlowTable();
    flows.get(`${name}:1`, 'normal').add(2);
    flows.get(`${name}:1`, 'low').add(1);
    flows.get('other:1', 'normal').add(1);
    report.endPeriod(nowMs, 0, flows);
    return [...shares].flat();
  };
  expect(period(0, 'a', false)).toEqual([]);
  expect(period(200, 'a', true)).toEqual(['a', 0.75]);
  expect(period(400, 'b', true)).toEqual(['b', 0.75]);
  expect(period(600, 'c', false)).toEqual(['b', 0.75]);
  expect(period(5_400, 'c', false)).toEqual([]);
});
