import { ClientError, type ClientErrorCode } from '@conclave/sdk';
import { QuotaSetRequest } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import { sendSetRequest } from './send-set-request.js';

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
