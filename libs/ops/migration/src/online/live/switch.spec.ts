import { HashKVResponse } from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';
import { switchOver } from './switch.js';
import type { MigrationTarget } from './target.js';

test('the switch fails and leaves the target closed if it is compacted further than the source', async () => {
  const source: Partial<RemoteCluster> = {
    revision: () => Promise.resolve(9),
    compactRevision: (known) => Promise.resolve(known),
    isCompacted: () => Promise.resolve(false),
    hash: () => Promise.resolve(HashKVResponse.create({ compactRevision: -1 })),
    leases: () => Promise.resolve(new Set()),
    ttlsOf: () => Promise.resolve(new Map()),
    nextEndpoint: () => Promise.reject(new Error('there are no leases to renew')),
  };
  const open = jest.fn();
  const target: Partial<MigrationTarget> = {
    revision: 9,
    compactRevision: 5,
    setLeases: () => Promise.resolve(),
    setUsers: () => Promise.resolve(null),
    hash: () => Promise.resolve(HashKVResponse.create({ compactRevision: 5 })),
    open,
  };
  const report: Partial<MigrationReporter> = { log: () => undefined };
  const parts = {
    source: source as RemoteCluster,
    target: target as MigrationTarget,
    stopsWrites: false,
  };
  await expect(
    switchOver(parts, report as MigrationReporter, new AbortController().signal),
  ).rejects.toThrow('compact --from at revision 5 and switch again');
  expect(open).not.toHaveBeenCalled();
});
