import { encodeUtf8 } from '@conclave/base';
import { SlowCall } from '@conclave/wire';
import { groupEpisodes, filterRequests } from './episodes.js';
import { type SlowRequest, describeSlowCall } from './slow-request.js';

function slow(
  key: string,
  timeMs: number,
  tookMs: number,
  phase: string,
  member = 'm1',
): SlowRequest {
  const tookUs = tookMs * 1_000;
  const fields = { method: '/etcdserverpb.KV/Put', key: encodeUtf8(key), address: '10.0.0.7:1' };
  const phases = [{ name: phase, fromUs: 0, tookUs }];
  return describeSlowCall(SlowCall.create({ ...fields, timeMs, tookUs, phases }), member);
}

const keysOf = (calls: readonly SlowRequest[]): string => calls.map(({ keys }) => keys).join(' ');

test('groups requests with the same cause, member and time', () => {
  const calls = [
    slow('a', 1_000, 900, 'log write'),
    slow('b', 1_100, 2_000, 'log write'),
    slow('c', 7_000, 50, 'log write'),
    slow('elsewhere', 1_100, 500, 'log write', 'm2'),
    slow('other', 1_100, 300, 'replicate'),
    slow('later', 60_000, 400, 'log write'),
  ];
  const groups = groupEpisodes(calls).map(({ slowest, others }) => keysOf([slowest, ...others]));
  expect(groups).toEqual(['b a c', 'elsewhere', 'later', 'other']);
});

test('filters requests by operation, key and client', () => {
  const calls = [slow('app/x', 0, 1, 'apply'), slow('app/y', 0, 1, 'apply')];
  expect(keysOf(filterRequests(calls, ' PUT x '))).toBe('app/x');
  expect(keysOf(filterRequests(calls, '10.0.0.7'))).toBe('app/x app/y');
  expect(filterRequests(calls, 'x y')).toEqual([]);
  expect(filterRequests(calls, '')).toHaveLength(2);
});
