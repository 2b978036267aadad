import { encodeUtf8 } from '@conclave/base';
import { ImportService, ImportStep, KeyValue, KvService, QuotaService } from '@conclave/wire';
import { ApiCluster, startCall } from '../../../../../core/server/api/src/testing/api-cluster.js';
import type { MigrationReporter } from '../../progress-reporter.js';
import { IMPORT_SERVICE } from '../../rpc/index.js';
import { type ClusterConnection, RemoteCluster } from '../remote-cluster.js';
import { type MigrationOptions, abortMigration } from './migration.js';

function abort(cluster: ApiCluster): Promise<void> {
  const connection: Partial<ClusterConnection> = {
    request: async (method, request) => cluster.ok(method, request),
  };
  const target = new RemoteCluster('--to', connection as ClusterConnection, () => undefined);
  const options = { tempDir: null, signal: new AbortController().signal };
  const report: Partial<MigrationReporter> = { log: () => undefined };
  return abortMigration(target, options as MigrationOptions, report as MigrationReporter);
}

test.each(['during', 'after'])(
  'an abort %s the initial copy keeps the quotas, and resets their usage',
  async (phase) => {
    const cluster = new ApiCluster({
      members: 1,
      attach: (member) => member.attach(IMPORT_SERVICE),
    }).settle();
    const member = cluster.currentLeader;
    const setQuota = (prefix: string) =>
      cluster.ok(QuotaService.set, { prefix: encodeUtf8(prefix), maxKeys: 1 }).limits;
    const quotas = () => cluster.ok(QuotaService.list).quotas;
    const put = (key: string): string =>
      cluster.outcome(
        startCall(cluster.clientPort(member), KvService.put, { key: encodeUtf8(key) }),
      );

    const settings = [setQuota('a/')];
    const key = encodeUtf8('a/copied');
    const kv = KeyValue.create({ key, createRevision: 2, modRevision: 2, version: 1 });
    cluster.ok(ImportService.step, { id: 'm', step: ImportStep.BEGIN });
    cluster.ok(ImportService.step, { id: 'm', step: ImportStep.COPY, versions: [{ kv, sub: 0 }] });
    if (phase === 'after') {
      cluster.ok(ImportService.step, { id: 'm', step: ImportStep.OPEN });
      // An interrupted switch may have copied the source's quotas.
      settings.push(setQuota('b/'));
      expect(quotas().map(({ usedKeys }) => usedKeys)).toEqual([1, 0]);
    }

    await abort(cluster);
    const unused = { usedKeys: 0, usedBytes: 0, historyBytes: 0 };
    expect(quotas()).toMatchObject(settings.map((limits) => ({ limits, ...unused })));
    expect([put('a/1'), put('a/2')]).toEqual(['ok', expect.stringContaining('quota')]);

    // After a flush, the restart loads the quotas from the state instead of the log.
    cluster.advance(11_000);
    cluster.crash(member);
    cluster.start(member);
    cluster.untilReady();
    expect(quotas().map(({ limits }) => limits)).toEqual(settings);
    expect(put('a/2')).toContain('quota');
  },
);
