/** A three-member cluster in which one member's data has diverged. */
import { join } from 'node:path';
import { type DiskFailure, type EngineOp, type EngineRow, encodeUtf8 } from '@conclave/base';
import { RocksEngine } from '@conclave/storage';
import { type MemberSlot, TestCluster, etcdctl } from './cluster.js';
import { RawClient } from '../clients/raw-client.js';

/**
 * A `diverged` member is consistent in itself, so only a comparison of hashes reveals it. An
 * `altered` value no longer matches its checksum in the key index.
 */
type Damage = 'diverged' | 'altered';

/**
 * Changes a value through the engine, as a bug would. A flipped bit would fail a checksum instead.
 */
async function corrupt(member: MemberSlot, damage: Damage): Promise<void> {
  const engine = await RocksEngine.open(join(member.dataDir, 'member', 'state-1'));
  const rows = await new Promise<readonly EngineRow[]>((resolve, reject) =>
    engine.scan(encodeUtf8('v'), encodeUtf8('w'), 1_000, (failure, found) =>
      failure ? reject(new Error(failure.message)) : resolve(found),
    ),
  );
  const ops: EngineOp[] = rows.flatMap(({ key, value }) => {
    const at = Buffer.from(value).indexOf('right');
    if (at < 0) return [];
    const changed = Uint8Array.from(value);
    changed.set(encodeUtf8('wrong'), at);
    return [{ type: 'put' as const, key, value: changed }];
  });
  if (ops.length !== 1) throw new Error(`${ops.length} rows with the value, not one`);
  // Without its checkpoint, the key index is rebuilt from the changed value.
  if (damage === 'diverged') ops.push({ type: 'delete', key: encodeUtf8('ccheckpoint') });
  const ended = (run: (done: (failure: DiskFailure | null) => void) => void): Promise<void> =>
    new Promise((resolve, reject) =>
      run((failure) => (failure ? reject(new Error(failure.message)) : resolve())),
    );
  await ended((done) => engine.write(ops, done));
  await ended((done) => engine.flush(done));
  await ended((done) => engine.close(done));
}

/** Starts three members that store `k`. The last member is corrupted, and is left stopped. */
export async function startCorruptedCluster(
  flags: readonly string[] = [],
  damage: Damage = 'diverged',
): Promise<[TestCluster, MemberSlot, RawClient]> {
  const cluster = await TestCluster.start({ members: 3, flags });
  const [first, , last] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const client = new RawClient(first.clientUrl);
  await client.put({ key: encodeUtf8('k'), value: encodeUtf8('right') });
  const result = await etcdctl(last.clientUrl, ['get', 'k']);
  if (result.stdout !== 'k\nright\n') throw new Error(`k is not there: ${result.stderr}`);
  await last.process.stop('SIGTERM');
  await corrupt(last, damage);
  return [cluster, last, client];
}
