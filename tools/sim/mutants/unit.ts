/** Mutants of code whose results the simulator has no model for: HashKV and the write scheduler. */
import type { Mutant } from './mutant.js';

const HASH = {
  file: 'libs/core/state/mvcc/src/read/hash-read.ts',
  tests: 'mvcc/src/(read/hash-read|kv-store)',
};
const SCHEDULER = {
  file: 'libs/core/server/api/src/scheduling/write-scheduler.ts',
  tests: 'api/src/scheduling/',
};

const ROUTER = { tests: 'router/src/router.slow.spec', file: 'libs/optional/router/src/router.ts' };

export const UNIT: Mutant[] = [
  {
    id: '200',
    what: 'the hash includes versions after its revision',
    ...HASH,
    find: 'main <= revision && isIncluded',
    replace: 'isIncluded',
  },
  {
    id: '201',
    what: 'the hash depends on whether compacted tombstones have been removed',
    ...HASH,
    find: '!version.tombstone && until > liveAt',
    replace: 'until > liveAt',
  },
  {
    id: '202',
    what: 'the hash of a store without live keys differs from etcd',
    ...HASH,
    find: 'counted.count > 0 ? revision : compactRevision',
    replace: 'revision',
  },
  {
    id: '203',
    what: 'compaction removes versions while they are being hashed',
    ...HASH,
    find: 'this.#state.reads.add(read);',
    replace: '',
  },
  {
    id: '204',
    what: 'the changes of a transaction are hashed in key order',
    ...HASH,
    file: 'libs/core/state/mvcc/src/read/checksum-table.ts',
    find: 'for (const column of this.#revision) {',
    replace: 'for (const column of this.#revision.slice(2)) {',
  },
  {
    id: '210',
    what: 'a light client waits behind a heavy one',
    ...SCHEDULER,
    find: 'write.isHeavy = flow.isHeavy(nowMs);',
    replace: 'write.isHeavy = true;',
  },
  {
    id: '211',
    what: 'a new write overtakes the queued writes of its client',
    ...SCHEDULER,
    find: '(this.#queue.length > 0 || this.#inFlight',
    replace: '(this.#inFlight',
  },
  {
    id: '212',
    what: 'the queue is unbounded',
    ...SCHEDULER,
    find: "this.#isFull(flow) ? 'queue_full'",
    replace: "false ? 'queue_full'",
  },
  {
    id: '213',
    what: 'a write that was canceled in the queue is started',
    ...SCHEDULER,
    find: 'if (write.isFinished) {',
    replace: 'if (false) {',
  },
  {
    id: '214',
    what: 'a write without a log entry never leaves the window',
    ...SCHEDULER,
    find: 'this.#unreleased.push(write);',
    replace: '',
  },
  {
    id: '215',
    what: 'light clients of other members are not protected',
    ...SCHEDULER,
    find: ' || this.#remote.hasLightClient(nowMs)',
    replace: '',
  },
  {
    id: '45',
    what: 'the leader of two voters removes itself without transferring leadership',
    tests: 'server/api/src/api.spec',
    file: 'libs/core/server/api/src/cluster/cluster.ts',
    find: 'if (successor === null) return remove();',
    replace: 'return remove();',
  },
  {
    id: '40',
    what: 'a gateway opens its first session only when a write needs it',
    ...ROUTER,
    find: 'this.#context.sessions.prepare();',
    replace: '',
  },
  {
    id: '40b',
    what: 'a gateway does not open a session again after a leader change',
    ...ROUTER,
    find: 'if (members.leaderTerm !== term) this.#resendSessionCalls();',
    replace: '',
  },
];
