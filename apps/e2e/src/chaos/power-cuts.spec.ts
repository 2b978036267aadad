/** Cuts the power of disks with real file systems (`.ci/run --search power-cuts`). Member i uses disk i. */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Random, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { MaintenanceService } from '@conclave/wire';
import { CacheDisks } from '../testing/chaos/cache-disks.js';
import { RawCallError, RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { healthy, httpGet, runApp, until } from '../testing/process.js';

const CUTS = Number(process.env['POWER_CUTS'] ?? 0);
const SEED = testSeed(process.env);
/** With this many cuts, no flush of the rename is skipped. */
const EXHAUSTIVE_CUTS = 30;
/** A recovery has about this many times more flushes than the rename. */
const RECOVERY_STEP = 8;
const TIMEOUT_MS = 300_000 + 60_000 * CUTS;
const SAVED = join(__dirname, '../../testdata/release/directory-formats.tar.xz');
/** The log is truncated and changes its segment within seconds. */
const SMALL_LOG = [
  '--snapshot-count=200',
  '--snapshot-catchup-entries=50',
  `--log-segment-bytes=${1 << 20}`,
];
const WRITERS = 12;

let random: Random;
let disks: CacheDisks;
let cluster: TestCluster | undefined;
let keyCount = 0;
const clients: RawClient[] = [];
const acknowledged = new Map<string, { bytes: number; revision: number }>();

const member = (i: number): MemberSlot => cluster!.members[i]!;
const inMember = (...names: string[]): string => join(member(0).dataDir, 'member', ...names);
const isRenamed = (): boolean => fs.existsSync(inMember('raft'));
/** The value is incompressible, so a test can find it in a file. */
const valueOf = (key: string, outputLength: number): Buffer =>
  createHash('shake256', { outputLength }).update(key).digest();

async function startCluster(members: number): Promise<void> {
  cluster = await TestCluster.start({
    members,
    flags: SMALL_LOG,
    async before(created) {
      for (const [i, slot] of created.members.entries())
        created.members[i] = { ...slot, dataDir: join(await disks.format(i), 'data') };
    },
  });
  for (const [i, { clientUrl, process }] of cluster.members.entries()) {
    clients.push(new RawClient(clientUrl));
    await disks.send('pid', i, process.pid);
  }
  await until('the final file names', isRenamed);
}

async function start(indexes: readonly number[]): Promise<void> {
  for (const i of indexes) {
    cluster!.startMember(member(i));
    await disks.send('pid', i, member(i).process.pid);
  }
  await healthy(indexes.map(member));
  // An old channel could still be waiting to reconnect.
  for (const i of indexes) clients.splice(i, 1, new RawClient(member(i).clientUrl))[0]!.close();
}

async function reboot(indexes: readonly number[], percent?: number): Promise<void> {
  for (const i of indexes) {
    await member(i).process.ended;
    await disks.reboot(i, percent);
  }
  await start(indexes);
}

async function put(i: number, bytes: number): Promise<Buffer> {
  const key = `k/${keyCount++}`;
  const value = valueOf(key, bytes);
  const { header } = await clients[i]!.put({ key: encodeUtf8(key), value });
  acknowledged.set(key, { bytes, revision: Number(header!.revision) });
  return value;
}

/** Returns the acknowledged keys that a member lacks, or has with another value or revision. */
async function lostWrites(i: number): Promise<string[]> {
  const { kvs } = await clients[i]!.range({ key: encodeUtf8('k/'), rangeEnd: encodeUtf8('k0') });
  const found = new Map(kvs.map((kv) => [decodeUtf8(kv.key), kv]));
  return [...acknowledged].flatMap(([key, { bytes, revision }]) => {
    const kv = found.get(key);
    return kv?.modRevision === revision && valueOf(key, bytes).equals(kv.value) ? [] : [key];
  });
}

async function compactAndDefragment(client: RawClient): Promise<void> {
  await client.compact({ revision: (await client.status()).header!.revision, physical: true });
  await client.call(MaintenanceService.defragment, {});
}

async function cutUnderLoad(indexes: readonly number[]): Promise<void> {
  const done = new AbortController();
  const sizes = random.fork();
  const calls = Array.from({ length: WRITERS }, async (_, writer) => {
    while (!done.signal.aborted) {
      const bytes = sizes.chance(0.01) ? 150_000 : sizes.pick([20, 200, 3_000]);
      await put(writer % clients.length, bytes).catch(() => undefined);
    }
  });
  try {
    const target = acknowledged.size + 50 + random.below(400);
    await until('acknowledged writes', () => acknowledged.size >= target);
    if (random.chance(0.5))
      calls.push(compactAndDefragment(clients[indexes[0]!]!).catch(() => undefined));
    await disks.cut(indexes, 1 + random.below(50 * indexes.length));
    await until('the cut', () => disks.isOff(indexes[0]!));
  } finally {
    done.abort();
    await Promise.all(calls);
  }
}

/** Returns false if the rename ended before that flush. The power is then cut after the rename. */
async function cutRaise(flush: number): Promise<boolean> {
  await member(0).process.stop();
  await disks.shell(`cd 0; rm -r data; tar -xJf '${SAVED}'; mv 1 data; sync -f .`);
  acknowledged.clear();
  expect(isRenamed()).toBe(false);
  if (await tryStart(flush))
    await until('the cut or the rename', () => isRenamed() || disks.isOff(0));
  const isInterrupted = !isRenamed();
  await disks.cut([0]);
  await reboot([0]);
  const { kvs } = await clients[0]!.range({ key: encodeUtf8('a'), rangeEnd: encodeUtf8('z') });
  const keys = kvs.map(({ key }) => decodeUtf8(key));
  expect({ flush, keys }).toEqual({ flush, keys: ['flushed', 'logged'] });
  await until('the rename', isRenamed);
  expect(fs.readdirSync(inMember('raft')).join()).not.toContain('.log');
  return isInterrupted;
}

async function prepareContinue(): Promise<void> {
  const flags = cluster!.memberArguments(member(0));
  const result = await runApp('cli', [
    'recover',
    'continue',
    '--accept',
    'lost-writes',
    '--',
    ...flags,
  ]);
  expect(result).toMatchObject({ code: 0 });
}

/** Returns whether the member serves. Otherwise, it has exited. */
async function tryStart(cutFlush?: number): Promise<boolean> {
  cluster!.startMember(member(0));
  const { process, clientUrl } = member(0);
  await disks.send('pid', 0, process.pid);
  if (cutFlush !== undefined) await disks.cut([0], cutFlush);
  await until(
    'the member serves or exits',
    async () => process.exit !== null || (await httpGet(`${clientUrl}/health`)).status === 200,
  );
  clients.splice(0, 1, new RawClient(clientUrl))[0]!.close();
  return process.exit === null;
}

/** Returns false if the member served before that flush. The power is then cut afterward. */
async function cutContinue(lost: string, flush: number): Promise<boolean> {
  await disks.shell(`cd 0; rm -r data; cp -a intact data; rm -rf data/member/${lost}; sync -f .`);
  await prepareContinue();
  const isInterrupted = !(await tryStart(flush));
  expect(isInterrupted && !(await disks.isOff(0))).toBe(false);
  await disks.cut([0]);
  await member(0).process.ended;
  await disks.reboot(0);
  if (!(await tryStart())) {
    expect([flush, isInterrupted, member(0).process.output]).toEqual([
      flush,
      true,
      expect.stringContaining('run the command again'),
    ]);
    await prepareContinue();
    await start([0]);
  }
  const { header } = await clients[0]!.put({ key: encodeUtf8('new') });
  const hasGap = header!.revision > 1e9;
  expect({ flush, hasGap, lost: await lostWrites(0) }).toEqual({ flush, hasGap: true, lost: [] });
  await member(0).process.stop();
  return isInterrupted;
}

(CUTS > 0 ? describe : describe.skip).each(['ext4', 'xfs'] as const)(
  `%s, SEED=${SEED} (requires POWER_CUTS)`,
  (type) => {
    beforeEach(() => {
      random = new Random(SEED);
      disks = new CacheDisks(type, random);
      acknowledged.clear();
    });

    afterEach(async () => {
      for (const client of clients.splice(0)) client.close();
      await cluster?.stop();
      cluster = undefined;
      await disks.close();
    });

    test('a cut keeps synced data, loses other data, and tears a cached write', async () => {
      const root = await disks.format(0);
      await disks.shell(
        'cd 0; head -c 1M /dev/zero >torn; echo old >old; sync -f .; echo lost >unsynced; mv old new',
      );
      await disks.cut([0]);
      await disks.reboot(0, 0);
      expect(await disks.shell('cd 0; cat old; find . -name unsynced -size +0')).toBe('old\n');
      await disks.shell(
        'yes | dd of=0/torn bs=1M count=1 iflag=fullblock oflag=direct conv=notrunc',
      );
      await disks.cut([0]);
      await disks.reboot(0, 50);
      const torn = fs.readFileSync(join(root, 'torn'));
      expect([torn.includes('\n\0'), torn.includes('\0y')]).toEqual([true, true]);
    });

    test('the check finds lost writes if the disk ignores flushes', async () => {
      await startCluster(1);
      await disks.shell('sync -f 0');
      await disks.send('noflush', 0, 1);
      await put(0, 200);
      await disks.cut([0]);
      await reboot([0], 0);
      expect(await lostWrites(0)).toHaveLength(1);
    });

    test.each([1, 3])(
      'cuts under load lose no write in a cluster of %i',
      async (members) => {
        await startCluster(members);
        const all = [...clients.keys()];
        for (let cut = 0; cut < CUTS; cut++) {
          const indexes = cut % 3 === 1 ? [random.pick(all)] : all;
          await cutUnderLoad(indexes);
          // Any majority must have every write, without help from the third member.
          const late = indexes.length > 1 ? [random.pick(all)] : [];
          await reboot(indexes.filter((i) => !late.includes(i)));
          await reboot(late);
          for (const i of all) expect(await lostWrites(i)).toEqual([]);
        }
      },
      TIMEOUT_MS,
    );

    test(
      'cuts during the raise of older data and the rename of its WAL files lose no write',
      async () => {
        await startCluster(1);
        const stepMax = Math.ceil(EXHAUSTIVE_CUTS / CUTS);
        for (let flush = 1; await cutRaise(flush);) flush += 1 + random.below(stepMax);
      },
      TIMEOUT_MS,
    );

    test.each(['nothing', 'identity', 'raft/mark'])(
      'cuts during recover continue lose no write if %s is lost',
      async (lost) => {
        await startCluster(1);
        await put(0, 3_000);
        // A shutdown flushes the state, so only the WAL has the second write.
        await member(0).process.stop();
        await start([0]);
        await put(0, 3_000);
        await member(0).process.stop('SIGKILL');
        await disks.shell('cp -a 0/data 0/intact');
        const stepMax = Math.ceil((RECOVERY_STEP * EXHAUSTIVE_CUTS) / CUTS);
        for (let flush = 1; await cutContinue(lost, flush);) flush += 1 + random.below(stepMax);
      },
      TIMEOUT_MS,
    );

    // Linux keeps a page that it failed to write in its cache, and marks it as clean.
    test('the writes that follow a write error survive a reboot', async () => {
      await startCluster(1);
      const value = await put(0, 100);
      for (const name of fs.readdirSync(inMember('raft'))) {
        const offset = fs.readFileSync(inMember('raft', name)).indexOf(value);
        if (offset >= 0) await disks.failWrites(0, inMember('raft', name), offset);
      }
      await expect(put(0, 10_000)).rejects.toThrow(RawCallError);
      await member(0).process.ended;
      await disks.send('fail', 0, 0, 0);
      await start([0]);
      for (let i = 0; i < 20; i++) await put(0, 3_000);
      await disks.cut([0]);
      await reboot([0]);
      expect(await lostWrites(0)).toEqual([]);
      expect(member(0).process.output).not.toContain('repaired the WAL');
    });

    test('a cut changes no file after a certs command has reported success', async () => {
      const root = await disks.format(0);
      const install = 'install @/pki member --dest @/etc --owner 0';
      const checksums = () =>
        disks.shell('find -L 0 -type f -not -path "*/.*" -exec sha256sum {} + | sort');
      for (const line of [
        'init @/pki --hosts 127.0.0.1 --users root,alice',
        install,
        'renew @/pki',
        install,
        'revoke @/pki alice --list-only',
      ]) {
        const args = line.split(' ').map((word) => word.replace('@', root));
        expect(await runApp('cli', ['certs', ...args])).toMatchObject({ code: 0 });
        await disks.cut([0]);
        const before = await checksums();
        await disks.reboot(0, 0);
        expect([line, await checksums()]).toEqual([line, before]);
      }
    });
  },
);
