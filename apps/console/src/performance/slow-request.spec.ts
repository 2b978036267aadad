import { encodeUtf8 } from '@conclave/base';
import { SlowCall } from '@conclave/wire';
import { rangeText, describeSlowCall } from './slow-request.js';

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
