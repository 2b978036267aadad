/** Level 2 mutants: the state machine, the store, watches, gateways and snapshots. */
import type { Mutant } from './mutant.js';

/** Members fall behind, receive snapshots and crash during transfers. */
const SNAPSHOTS = {
  member: {
    snapshotCount: 5,
    catchUpEntries: 0,
    flushIntervalMs: 50,
    tickMs: 50,
    electionTicks: 5,
  },
  kinds: ['isolate', 'kill', 'ambush'],
};

export const CLUSTER: Mutant[] = [
  {
    id: '10b',
    what: 'a received state becomes current before the log is reset',
    limit: 300,
    draw: SNAPSHOTS,
    file: 'libs/core/server/replica/src/storage/snapshot-installer.ts',
    find: 'this.#log.reset(\n      meta,',
    replace:
      'const { firstSegment: old } = directory.current;\n' +
      '    directory.switchTo({ stateNumber, firstSegment: old }, () => this.#log.reset(\n      meta,',
    also: [
      {
        file: 'libs/core/server/replica/src/storage/snapshot-installer.ts',
        find: "finish('installed');\n        });\n      },\n    );",
        replace: "finish('installed');\n        });\n      },\n    ));",
      },
    ],
  },
  {
    id: '11',
    what: 'the applied index is written in a separate batch, before the data',
    limit: 100,
    file: 'libs/core/server/replica/src/storage/state-writer.ts',
    find: 'this.#engine.write(ops, (failure) => {',
    replace:
      'this.#engine.write(ops.slice(-4), () => this.#engine.write(ops.slice(0, -4), (failure) => {',
    also: [
      {
        file: 'libs/core/server/replica/src/storage/state-writer.ts',
        find: 'this.#notifyIdle();\n    });\n  }\n\n  /** Calls `done` when the batch',
        replace: 'this.#notifyIdle();\n    }));\n  }\n\n  /** Calls `done` when the batch',
      },
    ],
  },
  {
    id: '12b',
    what: 'an entry is applied again after a restart',
    limit: 50,
    file: 'libs/core/state/statemachine/src/state-machine.ts',
    find: 'this.#appliedIndex = meta.index;\n        this.#appliedTerm',
    replace: 'this.#appliedIndex = Math.max(0, meta.index - 1);\n      this.#appliedTerm',
  },
  {
    id: '13',
    what: 'applying an entry reads the local clock',
    limit: 100,
    file: 'libs/core/state/statemachine/src/apply/applier.ts',
    find: 'leases.grant(request.ID, request.TTL, nowMs, index);',
    replace:
      'leases.grant(request.ID, request.TTL + (Math.floor(nowMs) % 7 === 0 ? 1 : 0), nowMs, index);',
  },
  {
    id: '17',
    what: 'a lease expiry from an earlier term is applied',
    limit: 1_000,
    draw: { override: { leases: 6, movesLeader: true, operatorPaceMs: 300 } },
    file: 'libs/core/state/statemachine/src/apply/applier.ts',
    find: 'if (request.term !== entry.term) return this.#ok();\n    const present',
    replace: 'if (request.term > entry.term) return this.#ok();\n    const present',
  },
  {
    id: '19',
    what: 'a gateway retries a write without its session',
    limit: 100,
    file: 'libs/gateway/src/calls/retrying-call.ts',
    find: 'let metadata = this.#slot?.session.addTo(route.metadata) ?? route.metadata;',
    replace: 'let metadata = route.metadata;',
  },
  {
    id: '25',
    what: 'a slow watcher skips compacted revisions',
    limit: 300,
    file: 'libs/core/state/watch/src/unsynced-watchers.ts',
    find: 'if (this.#isLost(watcher, compactRevision)) this.#host.onCompacted(watcher, compactRevision);\n      else this.add(watcher);',
    replace:
      'if (this.#isLost(watcher, compactRevision)) {\n' +
      '        watcher.next = compactRevision;\n        watcher.partial = null;\n      }\n      this.add(watcher);',
    also: [
      {
        file: 'libs/core/state/watch/src/unsynced-watchers.ts',
        find: 'for (const watcher of this.#queue.watchers()) {',
        replace: 'for (const watcher of [] as Watcher[]) {',
      },
      {
        file: 'libs/core/state/watch/src/watch-dispatcher.ts',
        find: 'else if (watcher.next < oldest)',
        replace: 'else if (false)',
      },
    ],
  },
  {
    id: '25b',
    what: 'progress is reported while a watcher is unsynced',
    limit: 300,
    file: 'libs/core/state/watch/src/server-watch-stream.ts',
    find: 'if (this.#watchers.size === 0 || this.unsynced > 0 || this.compacted > 0) return;',
    replace: 'if (this.#watchers.size === 0) return;',
  },
  {
    id: '25c',
    what: 'a watcher falls back to history one revision too late',
    limit: 300,
    file: 'libs/core/state/watch/src/watch-dispatcher.ts',
    find: 'this.#fallBack(watcher, revision);\n    else {',
    replace: 'this.#fallBack(watcher, revision + 1);\n    else {',
  },
  {
    id: '25d',
    what: 'watchers miss the events in an installed snapshot',
    limit: 1_000,
    draw: SNAPSHOTS,
    file: 'libs/core/state/watch/src/watch-dispatcher.ts',
    find: 'this.#fallBack(watcher, Math.max(watcher.next, missed));',
    replace: 'watcher.next = revision + 1;',
  },
  {
    id: '28b',
    what: 'a member whose disk was reverted votes before checking with its peers',
    limit: 100,
    draw: { kinds: ['revert'], override: { members: 3, changesMembers: false } },
    file: 'libs/core/raft/src/raft.ts',
    find: 'this.revertCheck = initial.restarted',
    replace: 'this.revertCheck = initial.watermarks === null',
  },
  {
    id: '30',
    what: 'a tombstone at the compact revision is dropped',
    limit: 1_000,
    file: 'libs/core/state/mvcc/src/key-index/key-history.ts',
    find: 'let first = last;\n    while (first > 0',
    replace:
      'if (this.tombstoneAt(last)) return last + 1;\n    let first = last;\n    while (first > 0',
  },
  {
    id: '31',
    what: 'a leader renews a lease without confirming its leadership',
    limit: 300,
    // A paused leader resumes after its successor was elected, with renewals waiting.
    draw: {
      kinds: ['pause'],
      member: { tickMs: 50, electionTicks: 5 },
      override: { members: 3, leases: 6, workers: 1, watchers: 0, lockers: 0, access: 'members' },
    },
    file: 'libs/core/server/api/src/lease/keep-alive.ts',
    find: 'this.api.reads.add(this);',
    replace: 'this.confirmed(null);',
  },
  {
    id: '32',
    what: 'a session releases a response before the client has received it',
    limit: 300,
    file: 'libs/core/base/src/calls/sequence-window.ts',
    find: 'while (this.#lowest < this.#next && this.#finished[this.#lowest % SESSION_WINDOW] === 1) {',
    replace: 'while (this.#lowest < this.#next) {',
  },
  {
    id: '33',
    what: 'a linearizable read does not wait for its read index',
    limit: 100,
    file: 'libs/core/server/replica/src/reads/read-queue.ts',
    find: 'machine.appliedIndex >= index) {',
    replace: 'index > 0) {',
  },
  {
    id: '34',
    what: 'a gateway resumes a watch one revision too late',
    limit: 300,
    file: 'libs/gateway/src/watch/watcher.ts',
    find: 'return this.isPartial ? this.partialRevision : this.next;',
    replace: 'return this.isPartial ? this.partialRevision : this.next + (this.next > 0 ? 1 : 0);',
  },
  {
    id: '35',
    what: "a new leader uses the old leader's lease deadlines",
    limit: 300,
    file: 'libs/core/state/lease/src/lessor.ts',
    find: 'lease.deadlineMs = nowMs + left * 1_000 + extendMs;',
    replace: 'lease.deadlineMs ||= nowMs + left * 500;',
  },
  {
    id: '36',
    what: 'the log is truncated up to the applied index instead of the flushed index',
    limit: 100,
    file: 'libs/core/server/replica/src/storage/state-writer.ts',
    find: 'const writtenIndex = this.#written;',
    replace: 'const writtenIndex = this.machine.appliedIndex;',
  },
];
