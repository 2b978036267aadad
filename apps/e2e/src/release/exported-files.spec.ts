/** This build reads the files that recent releases export, with the meaning that they had there. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { Bystander } from '../testing/cluster/bystander.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import {
  type CliBuild,
  RECENT_RELEASES,
  type RecentRelease,
  bundleRelease,
  runApp,
} from '../testing/process.js';

/** Includes texts that YAML reads as other types unless they are quoted. */
const VALUES = ['8080', '010', 'null', '~', 'true', '', 'two\nlines\n', '#é"\\', '*a', '<<'];
const SETUP = [
  ...VALUES.map((value, index) => `put app/${index} ${value}`),
  'put << merge',
  'role add app',
  'role grant-permission app readwrite app/ --prefix',
  'role grant-permission app read a null',
  'role grant-permission app read z --from-key',
  'role grant-permission app write ~',
  'user add root:r',
  'user add app:a',
  'user add by-certificate --no-password',
  'user grant-role app app',
  'user grant-role by-certificate app',
  'quota set app/ --keys 1000',
  'auth enable',
];

let cluster: TestCluster;
let bystander: Bystander | undefined;

afterEach(async () => {
  await bystander?.stop();
  await cluster?.stop();
});

async function offline(line: string, build: CliBuild = 'cli'): Promise<string> {
  const { code, stdout, stderr } = await runApp(build, line.split(' '), { cwd: cluster.directory });
  if (code !== 0) throw new Error(`${line} exited with ${code}: ${stderr}`);
  return stdout;
}

const ctl = (line: string, build?: CliBuild): Promise<string> =>
  offline(`${line} --endpoints=${cluster.endpoints} --user=root:r --command-timeout=30s`, build);

async function exportFiles(release: RecentRelease): Promise<void> {
  await bundleRelease(release);
  const flags = ['--bcrypt-cost=4'];
  cluster = await TestCluster.start({ members: 1, build: `node-${release}`, flags });
  for (const line of SETUP) await ctl(line);
  const old = `cli-${release}` as const;
  writeFileSync(join(cluster.directory, 'keys.jsonl'), await ctl('export', old));
  writeFileSync(join(cluster.directory, 'keys.json'), await ctl('get ! --from-key -w json', old));
  writeFileSync(join(cluster.directory, 'access.yml'), await ctl('export -w yaml', old));
  await ctl('snapshot save backup.db', old);
}

/** Replaces the released member with one of this build, which has the data of the backup. */
async function restore(): Promise<void> {
  const member = cluster.members[0] as MemberSlot;
  await member.process.stop();
  const dataDir = `--data-dir=${join(cluster.directory, 'restored')}`;
  const peers = `--initial-cluster=m1=${member.peerUrl} --initial-advertise-peer-urls=${member.peerUrl}`;
  await offline(`snapshot restore backup.db --name=m1 ${dataDir} ${peers}`);
  member.build = 'node';
  cluster.startMember(member, [dataDir]);
  await cluster.ready();
}

const [newest, ...older] = RECENT_RELEASES;

sampledEach<RecentRelease>(
  testWithCommits(...RECENT_RELEASES),
  [newest],
  older,
)('the backup and the exports of %s reproduce its keys and access', async (release) => {
  await exportFiles(release);
  const state = () => Promise.all([ctl('export -w yaml'), ctl('get ! --from-key')]);
  const original = await state();
  await restore();
  expect(await state()).toEqual(original);

  for (const file of ['keys.jsonl', 'keys.json']) {
    await ctl('del ! --from-key');
    await ctl(`import ${file}`);
    expect(await state()).toEqual(original);
  }
  for (const line of ['del ! --from-key', 'role delete app', 'quota remove app/']) await ctl(line);
  await ctl('apply access.yml');
  expect(await state()).toEqual(original);

  const { endpoints: endpoint } = cluster;
  bystander = await Bystander.start({ endpoint, user: 'app', password: 'a', prefix: 'app/' });
  const output = await ctl('apply access.yml --prune');
  expect(await bystander.disturbances()).toEqual({});
  expect(output).toBe('nothing to change\n');
});
