import { encodeUtf8 } from '@conclave/base';
import { SlowCall } from '@conclave/wire';
import {
  type SlowRequest,
  describeSlowCall,
  filterRequests,
  groupEpisodes,
  rangeText,
} from './slow-request.js';

const b = encodeUtf8;
const described = (fields: Partial<SlowCall>): ReturnType<typeof describeSlowCall> =>
  describeSlowCall(SlowCall.create(fields), 'm1');

test.each([
  ['app/x', '', 'app/x'],
  ['app/', 'app0', 'app/*'],
  ['\0', '\0', 'all keys'],
  ['', '\0', 'all keys'],
  ['app/', '\0', 'app/ and all later keys'],
  ['a', 'c', 'a to c'],
  ['a\n', '', 'a\\n'],
])('formats the range from %j to %j as %s', (key, end, text) => {
  expect(rangeText(b(key), b(end))).toBe(text);
});

test.each([
  [{ user: 'ann', address: '10.0.0.7:5123' }, 'ann at 10.0.0.7'],
  [{ address: '10.0.0.7:5123 gateway g1 10.0.0.2:80' }, '10.0.0.7 via gateway g1'],
  [{ user: 'ann', address: 'gateway g1 10.0.0.2:80' }, 'ann via gateway g1'],
  [{ address: '[::1]:5123' }, '[::1]'],
  [{ address: 'edge' }, ''],
])('describes the client %j', (fields, text) => {
  expect(described(fields).client).toBe(text);
});

test('names the operation and its failure', () => {
  expect(described({ method: '/etcdserverpb.KV/Range' }).operation).toBe('Read');
  const method = '/etcdserverpb.Auth/Authenticate';
  expect(described({ method }).operation).toBe('Login');
  expect(described({ method, user: 'ann' }).operation).toBe('Login as ann');
  expect(described({ method: '/etcdserverpb.Lease/LeaseGrant' }).operation).toBe('Lease grant');
  expect(described({ code: 0 }).failure).toBe('');
  expect(described({ code: 4 }).failure).toBe('Its deadline was exceeded');
  expect(described({ code: 14 }).failure).toBe('It failed with Unavailable');
});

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
