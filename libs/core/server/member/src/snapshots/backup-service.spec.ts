import { EMPTY_BYTES, NO_PROBE } from '@conclave/base';
import { KV_OPTIONS } from '@conclave/mvcc';
import { StateMachine } from '@conclave/statemachine';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { EntryType } from '@conclave/wire';
import { createBackups } from './backup-service.js';

test.each(['get', 'scan'])('a failed %s for a backup stops the member at once', (failing) => {
  const tasks = new TaskQueue();
  const engine = new MemoryEngine(tasks);
  const fatal = jest.fn();
  const machine = new StateMachine(
    { store: KV_OPTIONS, featureSupported: 0 },
    { engine, scheduler: tasks, probe: NO_PROBE, failed: fatal },
  );
  machine.load(() => undefined);
  tasks.run();
  machine.apply({ index: 1, term: 1, type: EntryType.NORMAL, data: EMPTY_BYTES }, 0);
  const backups = createBackups({
    clusterId: 1n,
    memberId: 2n,
    machine,
    clock: { wallMs: () => 0, monotonicMs: () => 0 },
    version: '3.7.0',
    engine: () => engine,
    requestBatch: () => engine.write(machine.takeBatch().ops, () => machine.batchDone()),
    throttle: (_bytes, resume) => resume(),
    sha256: () => ({ update: () => undefined, digest: () => new Uint8Array(32) }),
    newId: () => '1',
    fatal,
  });
  const failure = { code: 'ECORRUPT', message: 'checksum mismatch' };
  engine.inject = (operation) => (operation === failing ? failure : null);
  const opened = jest.fn();
  backups.open(null, opened);
  tasks.run();
  expect(opened).toHaveBeenCalledWith(expect.objectContaining({ code: 'failed' }), null);
  expect(fatal).toHaveBeenCalledWith(
    'state: read for a backup failed: ECORRUPT checksum mismatch',
    'damaged',
  );
});
