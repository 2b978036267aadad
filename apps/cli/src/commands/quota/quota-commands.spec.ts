import { encodeUtf8 } from '@conclave/base';
import { ClientError, type ClientErrorCode } from '@conclave/sdk';
import { QuotaPriority, QuotaSetRequest } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { UsageError, orUsageError } from '../../shared/subcommand/errors.js';
import { QUOTA_SET } from './flags.js';
import { readSetRequest, sendSetRequest } from './quota-commands.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test.each<[ClientErrorCode, number, string]>([
  ['failed-precondition', 2, 'set'],
  ['failed-precondition', Infinity, 'failed-precondition'],
  ['permission-denied', 1, 'permission-denied'],
])('after %s is returned %d times, the result is %s', async (code, failures, expected) => {
  let calls = 0;
  const request = async (): Promise<string> => {
    if (calls++ < failures) throw new ClientError(code, 'rejected');
    return 'set';
  };
  const sent = sendSetRequest({ request } as unknown as Endpoints, QuotaSetRequest.create());
  const result = sent.catch((error: ClientError) => error.code);
  await jest.runAllTimersAsync();
  expect(await result).toBe(expected);
});

test('a request that the member has held for long is not repeated', async () => {
  const request = jest.fn(async () => {
    jest.advanceTimersByTime(7_000);
    throw new ClientError('failed-precondition', 'rejected');
  });
  const sent = sendSetRequest({ request } as unknown as Endpoints, QuotaSetRequest.create());
  await Promise.all([expect(sent).rejects.toThrow('rejected'), jest.runAllTimersAsync()]);
  expect(request).toHaveBeenCalledTimes(1);
});

const read = (line: string): QuotaSetRequest =>
  readSetRequest(orUsageError(readFlags(line.split(' '), QUOTA_SET)));

test.each<[string, Partial<QuotaSetRequest>]>([
  ['a/', {}],
  ['a/ --bytes 1.5KiB --keys 7', { maxBytes: 1536, maxKeys: 7 }],
  ['a/ --writes-per-second 9 --priority low', { writesPerSecond: 9, priority: QuotaPriority.LOW }],
  ['a/ --bytes none --priority none', { clearMaxBytes: true, clearPriority: true }],
  ['a/ --keys none --writes-per-second none', { clearMaxKeys: true, clearWritesPerSecond: true }],
])('quota set %s changes only the given settings', (line, fields) => {
  expect(read(line)).toEqual(QuotaSetRequest.create({ prefix: encodeUtf8('a/'), ...fields }));
});

test.each([
  ['--keys 1', 'expected one PREFIX argument, got 0'],
  ['a/ 4MiB', 'expected one PREFIX argument, got 2'],
  ['', 'PREFIX must not be empty'],
  ['x'.repeat(257), 'PREFIX must be at most 256 bytes, got 257'],
  ['a/ --bytes 4MB', '--bytes must be a size such as'],
  ['a/ --bytes=', 'got ""'],
  ['a/ --keys 0', '--keys must be a positive integer, or none to remove the limit, got "0"'],
  ['a/ --writes-per-second 0.5', 'got "0.5"'],
  ['a/ --priority urgent', '--priority must be high, normal, low or none, got "urgent"'],
])('quota set %s is rejected', (line, message) => {
  expect(() => read(line)).toThrow(UsageError);
  expect(() => read(line)).toThrow(message);
});
