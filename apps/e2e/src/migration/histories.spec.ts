/** Live migration from sources with unusual histories. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { encodeUtf8 } from '@conclave/base';
import { InsightService, type KeyValue } from '@conclave/wire';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { TESTDATA_DIR } from '../testing/paths.js';
import { runApp, startApp, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import { type EtcdRelease, NEWEST_ETCD, OLDER_ETCDS } from '../testing/etcd/releases.js';

/**
 * Keys a, b and c, saved by etcd 3.5 after a restore with `--bump-revision 16000000000
 * --mark-compacted`. etcd 3.4 opens this snapshot, but has no tool that bumps revisions.
 */
const BUMPED_SNAPSHOT = join(TESTDATA_DIR, 'etcd-3.5-bumped.snapshot.gz');

/** Runs an etcdctl command that must succeed, and returns the revision after it. */
async function change(etcd: StockEtcd, ...args: string[]): Promise<string> {
  expect(await etcd.etcdctl(...args)).toMatchObject({ code: 0 });
  const { stdout } = await etcd.etcdctl('get', 'a', '-w', 'json');
  return String(JSON.parse(stdout).header.revision);
}

/** Restores the saved snapshot, with a second bump if the release supports it. */
async function restoreBumped(etcd: StockEtcd, release: EtcdRelease): Promise<void> {
  const file = join(etcd.directory, 'bumped.db');
  fs.writeFileSync(file, gunzipSync(fs.readFileSync(BUMPED_SNAPSHOT)));
  const bump = release.etcdutl === null ? [] : ['--bump-revision', '1000', '--mark-compacted'];
  await etcd.restore(file, bump);
}

/** Writes a key, which shows the next revision, and returns all keys and HashKV at that revision. */
async function stateAfterWrite(client: RawClient): Promise<{ kvs: KeyValue[]; hash: number }> {
  const { header } = await client.put({ key: encodeUtf8('next') });
  const { kvs } = await client.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  return { kvs, hash: (await client.hashKv(header?.revision)).hash };
}

interface History {
  readonly name: string;
  before(etcd: StockEtcd, release: EtcdRelease): Promise<unknown>;
  /** Runs once the first copy is complete. */
  during?(etcd: StockEtcd): Promise<unknown>;
}

const HISTORIES: readonly History[] = [
  {
    name: 'a revision bump, with no write before the first copy',
    before: restoreBumped,
    during: (etcd) => change(etcd, 'put', 'a', 'later'),
  },
  {
    name: 'a revision bump, then a compaction at the deletion of every key',
    async before(etcd, release) {
      await restoreBumped(etcd, release);
      await change(etcd, 'compact', '--physical', await change(etcd, 'del', 'a', 'z'));
    },
  },
  {
    name: 'a compaction at revision 0, which HashKV reports differently from none',
    async before(etcd) {
      await change(etcd, 'put', 'a', 'v');
      await change(etcd, 'compact', '--physical', '0');
    },
  },
];

sampledEach(
  describe,
  [NEWEST_ETCD],
  OLDER_ETCDS,
)('live migration from etcd $name', (release) => {
  test.concurrent.each(HISTORIES)('$name', async (history) => {
    const cleanups: (() => unknown)[] = [];
    try {
      const etcd = await StockEtcd.start(1, [], release);
      cleanups.push(() => etcd.remove());
      const cluster = await TestCluster.start({ members: 1 });
      cleanups.push(() => cluster.stop());
      await history.before(etcd, release);
      const sides = ['--from', etcd.endpoints, '--to', cluster.endpoints];
      const follower = startApp('cli', ['migrate', ...sides]);
      cleanups.push(() => follower.stop());
      await until('the first copy ends', () => follower.output !== '');
      expect(follower.output).toContain('copied up to revision');
      await history.during?.(etcd);
      const switched = await runApp(
        'cli',
        ['migrate', 'switch', ...sides, '--keep-source-writable'],
        { timeoutMs: 60_000 },
      );
      expect(switched).toMatchObject({ code: 0, stderr: '' });

      const [theirs, ours] = [new RawClient(etcd.endpoints), new RawClient(cluster.endpoints)];
      cleanups.push(
        () => theirs.close(),
        () => ours.close(),
      );
      const state = await stateAfterWrite(ours);
      expect(state).toEqual(await stateAfterWrite(theirs));
      // The console must not list the marker of a bump as a key.
      const tree = await ours.call(InsightService.tree, { delimiter: '/' });
      expect(tree.rows).toHaveLength(state.kvs.length);
    } finally {
      await Promise.all(cleanups.map((cleanup) => cleanup()));
    }
  });
});
