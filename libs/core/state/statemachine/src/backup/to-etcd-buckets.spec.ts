/**
 * The fields of a backup that etcd validates at start. `apps/e2e/src/backup/etcd-snapshots.spec.ts` checks
 * them against real etcd releases, where those are installed.
 */
import { assertDefined, decodeUtf8 } from '@conclave/base';
import { EtcdBucket, decodeNumber } from '@conclave/bbolt';
import { ClusterVersionSetRequest, RequestField } from '@conclave/wire';
import { type EtcdTables, readEtcdTables } from './to-etcd-buckets.js';
import { LogWriter, Member } from '../testing/member.js';

function backupTables(): EtcdTables {
  const member = new Member();
  const log = new LogWriter();
  member.apply(log.add(1n));
  const version = { ver: '3.7.0' };
  member.apply(log.message(RequestField.CLUSTER_VERSION_SET, ClusterVersionSetRequest, version));
  expect(member.machine.clusterVersion).toBe('3.7.0');
  member.write();
  let tables: EtcdTables | undefined;
  readEtcdTables(member.engine, (_failure, read) => (tables = read ?? undefined));
  member.tasks.run();
  return assertDefined(tables, 'the tables were read');
}

test('a backup has a cluster bucket without a cluster version or downgrade state', () => {
  expect(backupTables().get(EtcdBucket.cluster)).toEqual([]);
});

test('a backup has storage version 3.5 and the fields that this schema requires', () => {
  const rows = backupTables().get(EtcdBucket.meta) ?? [];
  const meta = new Map(rows.map(({ key, value }) => [decodeUtf8(key), value]));
  const field = (name: string): Uint8Array => assertDefined(meta.get(name), name);
  expect([...meta.keys()]).toEqual(['confState', 'consistent_index', 'storageVersion', 'term']);
  expect(decodeUtf8(field('storageVersion'))).toBe('3.5.0');
  expect(JSON.parse(decodeUtf8(field('confState')))).toEqual({ voters: [1], auto_leave: false });
  expect(decodeNumber(field('consistent_index'))).toBe(2);
  expect(decodeNumber(field('term'))).toBeGreaterThan(0);
});
