import { ReportResponse } from '@conclave/wire';
import { WriteProbe } from './write-probe.js';

test('the write path is tested only while proposals are pending, or until it works again', async () => {
  const probe = new WriteProbe();
  const poll = (pending: number, problem: string): Promise<string | null> => {
    const report = ReportResponse.create({ metrics: `etcd_server_proposals_pending ${pending}` });
    return probe.run([report], () => Promise.resolve(problem));
  };
  expect(await poll(0, '')).toBeNull();
  expect(await poll(3, 'timed out')).toBe('timed out');
  expect(await poll(0, 'timed out')).toBe('timed out');
  expect(await poll(0, '')).toBe('');
  expect(await poll(0, '')).toBeNull();
});
