import type { Client } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import { swapPublication } from './publication-key.js';

test.each([
  ['renews the lease of the token', 7n, true, [[LeaseService.leaseKeepAlive, { ID: 7n }]]],
  ['does not renew it after a conflict', 7n, false, []],
  ['renews nothing if the token has no lease', 0n, true, []],
])('a publication %s', async (_name, lease, succeeded, renewals) => {
  const request = jest.fn();
  const kv = {
    get: async (key: string) => ({ key, revision: 2, lease }),
    txn: async () => ({ succeeded, revision: 3 }),
  };
  const change = await swapPublication({ kv, request } as unknown as Client, '/token', '{}', 0);
  expect(change.ok).toBe(succeeded);
  expect(request.mock.calls).toEqual(renewals);
});
