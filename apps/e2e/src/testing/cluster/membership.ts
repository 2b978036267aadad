/** Helpers for tests that change the membership. */
import { type MemberSlot, type TestCluster, etcdctl } from './cluster.js';
import { Writer, hashesAt, missingWrites } from './load.js';
import { type CommandResult, healthy, httpGet, runApp, until } from '../process.js';
import { RawClient } from '../clients/raw-client.js';

export const EXISTING = ['--initial-cluster-state', 'existing'] as const;

export function conclavectl(
  endpoints: string,
  args: readonly string[],
  timeoutMs = 40_000,
): Promise<CommandResult> {
  return runApp('cli', [...args, '--endpoints', endpoints], { timeoutMs });
}

export function address(member: Pick<MemberSlot, 'clientUrl'>): string {
  return member.clientUrl.replace('http://', '');
}

/** A new cluster starts its first epoch a moment after its last member is ready. */
export async function haveEpochs(members: readonly MemberSlot[]): Promise<void> {
  for (const { peerUrl } of members) {
    await until('the first epoch', async () =>
      (await httpGet(`${peerUrl}/debug/recovery`)).body.includes('"epochs":[{'),
    );
  }
}

/** Returns the member IDs in etcdctl's format, keyed by name, or by peer URL if not started. */
export async function memberIds(at: string): Promise<Map<string, string>> {
  const result = await conclavectl(at, ['member', 'list']);
  if (result.code !== 0) throw new Error(result.stderr);
  const rows = result.stdout.trim().split('\n');
  return new Map(
    rows.map((row) => {
      const [id = '', , name = '', peer = ''] = row.split(', ');
      return [name || peer, id];
    }),
  );
}

/**
 * Stops the writers, and checks that each acknowledged write was applied once and all hashes match.
 */
export async function verifyWrites(
  cluster: TestCluster,
  writers: readonly Writer[],
): Promise<number> {
  await Promise.all(writers.map((writer) => writer.stop()));
  const clients = cluster.members.map((m) => new RawClient(m.clientUrl));
  const reader = clients[0] as RawClient;
  let acknowledged = 0;
  for (const writer of writers) {
    const faults = await missingWrites(reader, writer);
    if (faults.length > 0) throw new Error(faults.slice(0, 10).join(', '));
    acknowledged += writer.acknowledged.size;
  }
  const revision = (await reader.range({ key: Uint8Array.of(1) })).header?.revision ?? 0;
  const hashes = await hashesAt(clients, revision);
  for (const client of clients) client.close();
  if (new Set(hashes).size !== 1) throw new Error(`hashes ${hashes.join(', ')}`);
  return acknowledged;
}

/** Adds a member with conclavectl, starts it, and waits for its promotion. */
export async function grow(
  cluster: TestCluster,
  name: string,
  at: MemberSlot,
  build?: MemberSlot['build'],
): Promise<MemberSlot> {
  const slot = await cluster.newMember(name);
  slot.build = build ?? slot.build;
  const added = conclavectl(address(at), ['member', 'add', name, '--peer-urls', slot.peerUrl]);
  await until('it is listed', async () => (await memberIds(address(at))).has(slot.peerUrl));
  cluster.startMember(slot, EXISTING);
  const result = await added;
  if (
    result.code !== 0 ||
    !/Member +[\da-f]+ promoted in cluster +[\da-f]+\n$/.test(result.stderr)
  ) {
    throw new Error(`member add ended with ${result.code}: ${result.stderr}`);
  }
  await healthy(slot);
  return slot;
}

/** Waits for a leader and returns it. */
export async function leaderOf(cluster: TestCluster): Promise<MemberSlot> {
  let leader: MemberSlot | null = null;
  await until('a leader', async () => (leader = await cluster.leader()) !== null);
  return leader as unknown as MemberSlot;
}

/**
 * Runs etcdctl, and retries on "unhealthy cluster", which lasts five seconds after peers connect.
 */
export async function changeMembership(
  at: Pick<MemberSlot, 'clientUrl'>,
  args: readonly string[],
): Promise<CommandResult> {
  let result = await etcdctl(address(at), args);
  await until('the cluster is healthy', async () => {
    if (!result.stderr.includes('unhealthy cluster')) return true;
    result = await etcdctl(address(at), args);
    return false;
  });
  return result;
}

/** Waits until a removed member logs its removal and exits with code 0. */
export async function waitForRemoval(member: MemberSlot): Promise<void> {
  await until(`${member.name} ended`, () => member.process.exit !== null);
  const { exit, output } = member.process;
  const isReported = output.includes('the member has been permanently removed from the cluster');
  if (exit?.code !== 0 || !isReported) {
    throw new Error(`${member.name} ended with ${JSON.stringify(exit)}: ${output.slice(-1_500)}`);
  }
}
