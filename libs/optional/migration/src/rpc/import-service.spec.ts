import { encodeUtf8 } from '@conclave/base';
import { type ImportRequest, ImportService, ImportStep, KeyValue, Lease } from '@conclave/wire';
import { ApiCluster } from '../../../../core/server/api/src/testing/api-cluster.js';
import { IMPORT_SERVICE } from './import-service.js';
import { PART_ITEMS } from './step-parts.js';

const { BEGIN, COPY, OPEN, FOLLOW } = ImportStep;
/** With three keys in a revision, the first part would end inside one. */
const REVISIONS = Math.ceil(PART_ITEMS / 3) + 1;
const COUNT = 3 * REVISIONS;
const leases = Array.from({ length: COUNT }, (_, i) =>
  Lease.create({ ID: BigInt(i + 1), TTL: 60 }),
);
const versions = leases.map(({ ID: lease }, i) => {
  const modRevision = 2 + Math.floor(i / 3);
  const fields = { lease, modRevision, createRevision: modRevision, version: 1 };
  return { kv: KeyValue.create({ key: encodeUtf8(`k${i}`), ...fields }), sub: i % 3 };
});

function importAfter(...steps: ImportStep[]) {
  const cluster = new ApiCluster({ members: 1, attach: (one) => one.attach(IMPORT_SERVICE) });
  const { machine } = cluster.settle().currentLeader.running;
  const send = (step: ImportStep, fields: Partial<ImportRequest> = {}) => {
    const before = machine.appliedIndex;
    const response = cluster.ok(ImportService.step, { id: 'a', step, ...fields });
    return { ...response, entries: machine.appliedIndex - before };
  };
  for (const step of steps) expect(send(step).entries).toBe(1);
  return { machine, send };
}

test('a large COPY is applied as several entries', () => {
  const { machine, send } = importAfter(BEGIN);
  expect(send(COPY, { leases, versions }).entries).toBe(4);
  expect(send(OPEN).revision).toBe(1 + REVISIONS);
  expect([machine.store.keyCount, machine.leases.size]).toEqual([COUNT, COUNT]);
});

test('a large FOLLOW is split between revisions, and ends with its compaction and removals', () => {
  const { machine, send } = importAfter(BEGIN, OPEN);
  const revision = 1 + REVISIONS;
  send(FOLLOW, { leases: [Lease.create({ ID: 1_000_000n, TTL: 60 })] });
  const fields = { leases, versions, compactRevision: revision, goneLeases: [1_000_000n] };
  expect(send(FOLLOW, fields)).toMatchObject({ entries: 6, revision, compactRevision: revision });
  expect([machine.store.keyCount, machine.leases.size]).toEqual([COUNT, COUNT]);
});

test('a large FOLLOW that fails partway reports its progress, and its repetition the error', () => {
  const { send } = importAfter(BEGIN, OPEN);
  const fields = { leases: leases.slice(0, 6), versions };
  expect(send(FOLLOW, fields).revision).toBe(3);
  expect(() => send(FOLLOW, fields)).toThrow('lease not found');
});
