/** Imports another cluster while one member is down and later catches up through a snapshot. */
import { encodeUtf8 } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import { ImportRequest, ImportStep, type ImportVersion, Lease, RequestField } from '@conclave/wire';
import type { MiniMember } from './testing/mini-cluster.js';
import { MiniCluster } from './testing/mini-cluster.js';

const seed = Number(process.env['SEED'] ?? 51);
const SESSION = { session: 0n, sequence: 0, lowestUnanswered: 0 };
/** Its TTL is shorter than the import. */
const LEASE = Lease.create({ ID: 7n, TTL: 2 });

function step(cluster: MiniCluster, fields: Partial<ImportRequest>): void {
  cluster.until('a leader', () => cluster.leader !== undefined);
  const body = ImportRequest.encode(ImportRequest.create({ id: 'a copy', ...fields }));
  const proposal = { field: RequestField.IMPORT, body, ...SESSION };
  let outcome: unknown = null;
  cluster.leader?.running.propose(proposal, 7_000, (result) => (outcome = result));
  cluster.until('the response', () => outcome !== null);
  expect(outcome).toMatchObject({ ok: true, result: { ok: true } });
}

function version(key: string, main: number, count = 1): ImportVersion {
  const kv = { key: encodeUtf8(key), value: encodeUtf8(key.repeat(20)), lease: LEASE.ID };
  const createRevision = main - count + 1;
  return { kv: { ...kv, createRevision, modRevision: main, version: count }, sub: 0 };
}

test.each(['copying', 'following'] as const)(
  'a member that receives a snapshot during the %s phase reaches the same state',
  (phase) => {
    const options = { members: 3, catchUpEntries: 3, snapshotCount: 5, flushIntervalMs: 60 };
    const cluster = new MiniCluster({ ...options, seed });
    cluster.until('all support it', () => {
      return cluster.members.every((m) => m.running.machine.feature >= Feature.IMPORT);
    });
    const away = cluster.members.find((m) => m !== cluster.leader) as MiniMember;
    step(cluster, { step: ImportStep.BEGIN });
    cluster.advance(100);
    cluster.crash(away);
    cluster.advance(2_500);
    // Revisions 2 to 9 were compacted.
    step(cluster, { step: ImportStep.COPY, leases: [LEASE], versions: [version('a', 9, 4)] });
    const returns = (): void => {
      cluster.start(away);
      cluster.until('it has the snapshot', () => away.lines.includes('applied snapshot'));
      expect(away.running.machine.importPhase).toBe(phase);
    };
    for (let main = 10; main < 30; main++) {
      step(cluster, { step: ImportStep.COPY, versions: [version(`k${main}`, main)] });
    }
    cluster.advance(200);
    if (phase === 'copying') returns();
    step(cluster, { step: ImportStep.OPEN, compactRevision: 9 });
    for (let main = 30; main < 50; main++) {
      step(cluster, { step: ImportStep.FOLLOW, versions: [version(`k${main}`, main)] });
    }
    cluster.advance(200);
    if (phase === 'following') returns();
    // During an import, leases expire only at the source. They restart when the import ends.
    cluster.advance(10_000);
    const { machine } = (cluster.leader as MiniMember).running;
    expect(machine.leases.exists(LEASE.ID)).toBe(true);
    step(cluster, { step: ImportStep.END, revision: 49 });
    cluster.advance(1_000);
    expect(machine.store.revision).toBe(49);
    const hashes = new Set<string>();
    for (const m of cluster.members) m.running.machine.stateHash((hash) => hashes.add(hash));
    cluster.tasks.run();
    expect(hashes.size).toBe(1);
    cluster.until('the lease expires and its keys are deleted', () => machine.store.keyCount === 0);
  },
);
