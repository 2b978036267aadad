import { HashKVResponse } from '@conclave/wire';
import type { Side } from '../remote-cluster.js';
import type { MigrationReporter } from './migration-reporter.js';
import { switchOver } from './switch.js';
import type { Target } from './target.js';

test('the switch fails and leaves the target closed if it is compacted further than the source', async () => {
  const source: Partial<Side> = {
    revision: () => Promise.resolve(9),
    compactRevision: (known) => Promise.resolve(known),
    isCompacted: () => Promise.resolve(false),
    hash: () => Promise.resolve(HashKVResponse.create({ compactRevision: -1 })),
    leases: () => Promise.resolve(new Set()),
    ttlsOf: () => Promise.resolve(new Map()),
    nextEndpoint: () => Promise.reject(new Error('there are no leases to renew')),
  };
  const open = jest.fn();
  const target: Partial<Target> = {
    revision: 9,
    compactRevision: 5,
    setLeases: () => Promise.resolve(),
    setUsers: () => Promise.resolve(null),
    hash: () => Promise.resolve(HashKVResponse.create({ compactRevision: 5 })),
    open,
  };
  const report: Partial<MigrationReporter> = { say: () => undefined };
  const parts = { source: source as Side, target: target as Target, stopsWrites: false };
  await expect(
    switchOver(parts, report as MigrationReporter, new AbortController().signal),
  ).rejects.toThrow('compact --from at revision 5 and switch again');
  expect(open).not.toHaveBeenCalled();
});
