/**
 * Damages every file of a real data directory: each is deleted, emptied or has a block overwritten, while the
 * member runs or is stopped, on one member and on all. The cases come from a listing, so they include any new file.
 *
 * Each directory is also renamed or replaced while the members run.
 *
 * One damaged member must recover by itself. If all are damaged, the test follows the advice of `doctor`.
 * DAMAGE_FILES is a pattern that selects the files, and ALL=1 runs every case for them.
 */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import {
  DISPLACEMENTS,
  type Displacement,
  HARMS,
  type Harm,
  damageFiles,
  digestFiles,
  displaceDirectory,
  listDirectories,
  listFileKinds,
} from '@conclave/testkit/file-damage';
import { RawClient } from '../testing/clients/raw-client.js';
import { AUTO_JOIN, logged, wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { Operator } from '../testing/cluster/operator.js';
import { healthy, until } from '../testing/process.js';

const KEYS = 120;
const SMALL_LOG = ['--snapshot-count=40', '--snapshot-catchup-entries=5'];
const FILES = new RegExp(process.env['DAMAGE_FILES'] ?? '/(identity|mark)$');
const STARTS_MAX = 4;
const CASE_MS_MAX = 90_000;

let cluster: TestCluster;
let operator: Operator;

/** Incompressible. Every other value is large enough for a blob file. */
const valueOf = (n: number): Buffer =>
  createHash('shake256', { outputLength: n % 2 ? 100 : 2_000 })
    .update(String(n))
    .digest();
const intact = ({ dataDir }: MemberSlot): string => `${dataDir}.intact`;
const stop = (members: readonly MemberSlot[], signal: NodeJS.Signals): Promise<unknown> =>
  Promise.all(members.map((one) => one.process.stop(signal)));

function start(members: readonly MemberSlot[]): void {
  for (const member of members) cluster.startMember(member);
}

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    failover: true,
    flags: [...AUTO_JOIN, ...SMALL_LOG],
  });
  operator = new Operator(cluster);
  const { clientUrl } = cluster.members[0] as MemberSlot;
  const client = new RawClient(clientUrl);
  for (let n = 0; n < KEYS; n++) await client.put({ key: encodeUtf8(`k/${n}`), value: valueOf(n) });
  client.close();
  await operator.must(`conclavectl snapshot save all.backup --endpoints ${clientUrl}`);
  for (const member of cluster.members) await logged(member, 'compacted Raft logs');
  expect(await settle()).toBe('serves');
  await stop(cluster.members, 'SIGTERM');
  for (const member of cluster.members) cpSync(member.dataDir, intact(member), { recursive: true });
});
afterAll(() => cluster?.stop());

async function reset(): Promise<void> {
  for (const member of cluster.members) {
    await wipe(member);
    cpSync(intact(member), member.dataDir, { recursive: true });
  }
}

/** Returns null if the member does not respond. */
async function hasAllData({ clientUrl }: MemberSlot): Promise<boolean | null> {
  const client = new RawClient(clientUrl, { deadlineMs: 2_000 });
  const response = await client
    .range({ key: encodeUtf8('k/'), rangeEnd: encodeUtf8('k0') })
    .catch(() => null);
  client.close();
  const right = response?.kvs.filter(({ key, value }) =>
    valueOf(Number(decodeUtf8(key).slice(2))).equals(value),
  );
  return right === undefined ? null : right.length === KEYS;
}

/** Restarts members as a supervisor would, until all serve or a majority cannot use its data. */
async function settle(): Promise<string> {
  const { members } = cluster;
  const starts = new Map(members.map((member) => [member, 1]));
  const isDown = (member: MemberSlot): boolean =>
    starts.get(member) === STARTS_MAX ||
    /cannot use its data(?!.*as a learner)/s.test(member.process.output);
  let outcome = '';
  const isSettled = async (): Promise<boolean> => {
    for (const [member, count] of starts) {
      if (member.process.exit === null || count === STARTS_MAX) continue;
      starts.set(member, count + 1);
      cluster.startMember(member);
    }
    const results = await Promise.all(members.map(hasAllData));
    if (results.includes(false)) outcome = 'serves wrong data';
    else if (results.every(Boolean)) outcome = 'serves';
    else if (members.filter(isDown).length > 1) outcome = 'needs an operator';
    return outcome !== '';
  };
  await until('the cluster settles', isSettled, CASE_MS_MAX).catch(() => {
    outcome = members.map(({ process }) => process.output.slice(-1_500)).join('\n');
  });
  return outcome;
}

async function followDoctor(): Promise<void> {
  const { members } = cluster;
  await stop(members, 'SIGKILL');
  const directories = members.map(({ dataDir }) => `--data-dir ${dataDir}`).join(' ');
  const { stdout } = await operator.shell(
    `conclavectl doctor -w json --dial-timeout 1s --endpoints ${cluster.endpoints} ${directories}`,
  );
  const { notes, choices } = JSON.parse(stdout).recovery as {
    notes: string[];
    choices: { steps: { commands: string[] }[] }[];
  };
  if (!notes.some((note) => note.includes('conclavectl recover restore')))
    return operator.follow(choices[0]?.steps.flatMap(({ commands }) => commands) ?? []);
  await restoreBackup();
}

async function restoreBackup(): Promise<void> {
  const { members } = cluster;
  const restore = 'conclavectl recover restore all.backup --accept lost-writes -- USUAL-FLAGS';
  await operator.follow(members.map(({ name }) => `${restore}  # on ${name}`));
  start(members);
}

type Case = [harm: Harm, when: 'stopped' | 'running', where: 'one' | 'all'];

async function runCase(kind: string, [harm, when, where]: Case): Promise<string> {
  const victims = where === 'all' ? cluster.members : cluster.members.slice(-1);
  await reset();
  if (when === 'running') {
    start(cluster.members);
    await cluster.ready();
  }
  for (const { dataDir } of victims) damageFiles(dataDir, kind, harm);
  if (when === 'running') {
    expect(await Promise.all(victims.map(hasAllData))).not.toContain(false);
    await stop(victims, 'SIGTERM');
  }
  start(when === 'running' ? victims : cluster.members);
  const outcome = await settle();
  if (outcome !== 'needs an operator' || where === 'one') return outcome;
  await followDoctor();
  return settle();
}

const CASES = (['stopped', 'running'] as const).flatMap((when) =>
  HARMS.flatMap((harm): Case[] => [
    [harm, when, 'all'],
    [harm, when, 'one'],
  ]),
);

sampledEach<Case>(test, CASES.slice(0, 1), CASES.slice(1))(
  'each file is %s while %s, on %s',
  async (...one) => {
    const kinds = new Set(cluster.members.flatMap((member) => listFileKinds(intact(member))));
    const selected = [...kinds].filter((kind) => FILES.test(kind));
    expect(selected).not.toEqual([]);
    const failures: string[] = [];
    for (const kind of selected) {
      const outcome = await runCase(kind, one).catch((error: Error) => error.message);
      if (outcome !== 'serves') failures.push(`${kind}: ${outcome}`);
    }
    expect(failures).toEqual([]);
  },
  40 * CASE_MS_MAX,
);

/** The member writes nothing at the old name, and its own directory keeps the latest write. */
async function displaceOnAll(name: string, how: Displacement): Promise<void> {
  const { members, endpoints } = cluster;
  const placesOf = (member: MemberSlot) => ({
    directory: join(member.dataDir, name),
    aside: `${member.dataDir}.aside`,
    replacement: join(intact(member), name),
  });
  const places = members.map(placesOf);
  await reset();
  start(members);
  await cluster.ready();
  await operator.must(`conclavectl put later v --endpoints ${endpoints}`);
  for (const one of places) displaceDirectory(one.directory, how, one);
  await stop(members, 'SIGTERM');
  for (const { directory, replacement } of places) {
    if (how === 'renamed') expect(existsSync(directory)).toBe(false);
    else expect(digestFiles(directory)).toEqual(digestFiles(replacement));
  }
  for (const { process } of members)
    expect(process.output.slice(-1_500)).toContain('while it was in use');
  if (how === 'deleted and replaced') return;
  for (const { directory, aside } of places) {
    rmSync(directory, { recursive: true, force: true });
    renameSync(aside, directory);
  }
  start(members);
  expect(await settle()).toBe('serves');
  const { stdout } = await operator.shell(`conclavectl get later --endpoints ${endpoints}`);
  expect(stdout).toContain('later');
}

sampledEach<Displacement>(
  test,
  ['swapped'],
  DISPLACEMENTS.filter((how) => how !== 'swapped'),
)(
  'each directory is %s while running',
  async (how) => {
    // These hold no data, and their loss does not stop the member.
    const names = listDirectories(intact(cluster.members[0] as MemberSlot)).filter(
      (name) => !/\/(lock|peers|snap\b.*)$/.test(name),
    );
    const failures: string[] = [];
    // A WAL that was only moved away is repaired, as `release/directory-format.spec.ts` shows.
    for (const name of names.filter((one) => how !== 'renamed' || one !== 'member/raft'))
      await displaceOnAll(name, how).catch((error: Error) => failures.push(`${name}: ${error}`));
    expect(failures).toEqual([]);
  },
  10 * CASE_MS_MAX,
);

/** A start does not read this value. */
function damageOneValue({ dataDir }: MemberSlot): void {
  for (const name of readdirSync(dataDir, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.blob')) continue;
    const bytes = readFileSync(join(dataDir, name));
    const at = bytes.indexOf(valueOf(KEYS / 2).subarray(1_000, 1_016));
    if (at >= 0) writeFileSync(join(dataDir, name), bytes.fill(0, at, at + 16));
  }
}

test('a damaged snapshot is not installed, and its sender replaces itself', async () => {
  const [sender, other, receiver] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await reset();
  damageOneValue(sender);
  start([sender, other]);
  await healthy([sender, other]);
  await until('the damaged member leads', async () => {
    const client = new RawClient(sender.clientUrl);
    const { header, leader } = await client.status().finally(() => client.close());
    if (leader === header?.memberId) return true;
    await operator.shell(
      `conclavectl move-leader ${header?.memberId.toString(16)} --endpoints ${other.clientUrl}`,
    );
    return false;
  });
  rmSync(join(receiver.dataDir, 'member'), { recursive: true });
  start([receiver]);
  await logged(sender, 'moved the unusable data aside');
  expect(await settle()).toBe('serves');
  expect(readdirSync(receiver.dataDir).filter((name) => name.startsWith('member.'))).toEqual([]);
});

exhaustiveOnly(test)(
  'if the only copy is damaged, a new member refuses it and advises a restore',
  async () => {
    const [survivor, joiner, lost] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
    await reset();
    damageOneValue(survivor);
    for (const { dataDir } of [joiner, lost]) rmSync(join(dataDir, 'member'), { recursive: true });
    await operator.follow([`conclavectl recover continue -- USUAL-FLAGS  # on ${survivor.name}`]);
    start([survivor]);
    await healthy(survivor);
    start([joiner]);
    for (const member of [joiner, survivor]) await logged(member, 'no member can join');
    const add = `etcdctl member add new --peer-urls ${lost.peerUrl} --endpoints ${survivor.clientUrl}`;
    expect((await operator.shell(add)).stderr).toContain('the only voter is damaged');
    await operator.must(`conclavectl put still serving --endpoints ${survivor.clientUrl}`);
    await stop([survivor, joiner], 'SIGTERM');
    await restoreBackup();
    expect(await settle()).toBe('serves');
  },
  4 * CASE_MS_MAX,
);
