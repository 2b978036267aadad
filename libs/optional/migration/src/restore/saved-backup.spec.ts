/**
 * Opens backups written by earlier releases, so `testdata/*.backup.gz` must never change.
 * Format 1 is part of the saved data of e6a71f5, which `release/stored-data.spec.ts` opens.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { NO_PROBE } from '@conclave/base';
import { restoredLog } from '@conclave/member';
import { StateMachine, restoredRows } from '@conclave/statemachine';
import { MemoryEngine } from '@conclave/testkit';
import { V2Keys, v2StoreOf } from '@conclave/v2-service';
import { NO_PROGRESS } from '../progress-reporter.js';
import { EtcdSnapshot } from './restore-snapshot.js';
import { writeRows } from './state-rows.js';

const SCHEDULER = { yieldTo: (task: () => void): void => void setImmediate(task) };
const LEASE = 0x79d7ac838a267af7n;

const directory = fs.mkdtempSync(join(tmpdir(), 'saved-backup-'));
afterAll(() => fs.rmSync(directory, { recursive: true }));

/** Returns the state machine of a member that starts from the backup. */
async function restored(name: string): Promise<StateMachine> {
  const file = join(directory, name);
  fs.writeFileSync(
    file,
    gunzipSync(fs.readFileSync(join(__dirname, '../../testdata', `${name}.gz`))),
  );
  const state = await EtcdSnapshot.open({ file, skipHashCheck: false }, NO_PROGRESS);
  const engine = new MemoryEngine(SCHEDULER);
  await state.fill(engine, NO_PROGRESS).finally(() => state.close());
  const rows = restoredRows({ ...restoredLog([1n]).cut, feature: state.feature, members: [] });
  await writeRows(engine, rows);
  return new Promise((resolve, reject) => {
    const failed = (text: string): void => reject(new Error(text));
    const ports = { engine, scheduler: SCHEDULER, probe: NO_PROBE, failed, v2: new V2Keys() };
    const machine = new StateMachine({ store: {} }, ports);
    machine.load((failure) => (failure === null ? resolve(machine) : failed(failure)));
  });
}

test('a backup of format 2 has its keys, lease, users and v2 keys', async () => {
  const machine = await restored('format-2.backup');
  const { store, leases, auth } = machine;
  const v2 = v2StoreOf(machine);
  const hash = new Promise((resolve) => store.hashKv(0, resolve));
  expect(await hash).toMatchObject({ ok: true, hash: 1_336_826_177 });
  expect([store.revision, store.compactRevision, store.keyCount]).toEqual([12, 5, 8]);
  expect([...leases.attached(LEASE)]).toEqual(['service/api/1']);
  expect([auth.enabled, auth.userNames, auth.roleNames]).toEqual([
    true,
    ['ann', 'root'],
    ['reader', 'root'],
  ]);
  expect(v2.index).toBe(5);
  expect(v2.nodeAt('/greeting')).toMatchObject({ value: 'hello', modified: 4 });
  expect(v2.nodeAt('/dir/file')).toMatchObject({ value: 'x', modified: 5 });
  expect(machine.feature).toBe(6);
});

test('a backup with a revision gap has the gap, and the history before it', async () => {
  const { store } = await restored('revision-gap.backup');
  const hash = new Promise((resolve) => store.hashKv(0, resolve));
  expect(await hash).toMatchObject({ ok: true, hash: 3_185_463_605, compactRevision: -1 });
  expect(store.gaps.last).toEqual({ after: 3, end: 12_564_233_929_400 });
  expect(store.revision).toBe(12_564_233_929_401);
});
