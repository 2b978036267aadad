// Level 2 mutants: the state machine, the store, watches, gateways and snapshots.
import { patch } from './patch.mjs';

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

/** Followers are left behind, and may crash while they receive a snapshot of many chunks. */
const LAGGING = { member: { ...SNAPSHOTS.member, chunkBytes: 256 }, kinds: ['lag'] };

/** Clients keep reading, but watchers fall behind a slow engine and read history in small parts. */
const SLOW_HISTORY = {
  kinds: ['slow-state'],
  member: {
    streamQueueBytesMax: 300,
    cacheBytesMax: 1_000,
    flushIntervalMs: 50,
    historyRowsMax: 2,
  },
  override: {
    ...{ members: 1, gateways: 0, access: 'members', workers: 6, watchers: 3, bulkBytes: 0 },
    ...{ readerStallChance: 0, clientCreditBytes: 256 * 1024 },
    work: { registers: 8, counters: 1, thinkMs: 10, paddingMax: 200, compacts: true },
  },
};

export const CLUSTER = [
  {
    id: '10b',
    what: 'a received state becomes current before the log is reset',
    limit: 300,
    draw: SNAPSHOTS,
    patches: [
      patch(
        'libs/server/replica/src/snapshots/snapshot-installer.ts',
        'this.#log.reset(\n      meta,',
        'const { firstSegment: old } = directory.current;\n' +
          '    directory.switchTo({ stateNumber, firstSegment: old }, () => this.#log.reset(\n      meta,',
      ),
      patch(
        'libs/server/replica/src/snapshots/snapshot-installer.ts',
        "finish('installed');\n        });\n      },\n    );",
        "finish('installed');\n        });\n      },\n    ));",
      ),
    ],
  },
  {
    id: '10c',
    what: 'the progress of received files is saved without syncing them',
    limit: 300,
    draw: LAGGING,
    patches: [
      patch(
        'libs/server/snapshot/src/transfer/file-writer.ts',
        'this.#files.sync((failure) => {',
        'const isLast = this.#blocks === this.#manifest?.blocks;\n' +
          '    (isLast ? (synced) => this.#files.sync(synced) : (synced) => synced(null))((failure) => {',
      ),
    ],
  },
  {
    id: '10d',
    what: 'a checkpoint is not released after its transfer',
    limit: 100,
    draw: LAGGING,
    patches: [
      patch(
        'libs/server/snapshot/src/transfer/capture-state.ts',
        'release: () => checkpoint.release()',
        'release: () => {}',
      ),
    ],
  },
  {
    id: '11',
    what: 'the applied index is written in a separate batch, before the data',
    limit: 100,
    patches: [
      patch(
        'libs/server/replica/src/apply/state-writer.ts',
        'this.#engine.write(ops, (failure) => {',
        'this.#engine.write(ops.slice(-4), () => this.#engine.write(ops.slice(0, -4), (failure) => {',
      ),
      patch(
        'libs/server/replica/src/apply/state-writer.ts',
        'this.#notifyIdle();\n    });\n  }\n\n  /** Calls `done` when the batch',
        'this.#notifyIdle();\n    }));\n  }\n\n  /** Calls `done` when the batch',
      ),
    ],
  },
  {
    id: '12b',
    what: 'an entry is applied again after a restart',
    limit: 50,
    patches: [
      patch(
        'libs/core/statemachine/src/state-machine.ts',
        'this.#appliedIndex = meta.index;\n      this.#appliedTerm',
        'this.#appliedIndex = Math.max(0, meta.index - 1);\n      this.#appliedTerm',
      ),
    ],
  },
  {
    id: '13',
    what: 'applying an entry reads the local clock',
    limit: 100,
    patches: [
      patch(
        'libs/core/statemachine/src/apply/applier.ts',
        'leases.grant(request.ID, request.TTL, nowMs, index);',
        'leases.grant(request.ID, request.TTL + (Math.floor(nowMs) % 7 === 0 ? 1 : 0), nowMs, index);',
      ),
    ],
  },
  {
    id: '13b',
    what: 'applying an entry depends on whether the member is the leader',
    limit: 100,
    patches: [
      patch(
        'libs/core/mvcc/src/write/txn-path.ts',
        '!leases.exists(put.lease);',
        '(leases.primary || !leases.exists(put.lease));',
      ),
    ],
  },
  {
    id: '14',
    what: "only the leader evaluates a transaction's comparisons",
    limit: 500,
    patches: [
      patch(
        'libs/core/statemachine/src/state-machine.ts',
        'this.store.stage(write, this.leases);',
        "const bare = write.type === 'txn' && !this.leases.primary\n" +
          '      ? { ...write, request: { ...write.request, compare: [] } }\n      : write;\n' +
          '    this.store.stage(bare, this.leases);',
      ),
    ],
  },
  {
    id: '14b',
    what: 'applying a put reads the previous value for prev_kv',
    limit: 10,
    patches: [
      patch(
        'libs/core/mvcc/src/write/write-txn.ts',
        'if (this.#next.put(put, value) && put.prevKv) this.#hasRows = true;',
        'if (this.#next.put(put, value) && put.prevKv) {\n' +
          '          this.#hasRows = true;\n          yield* this.#currentValue(put);\n        }',
      ),
    ],
  },
  {
    id: '17',
    what: 'a lease expiry from an earlier term is applied',
    limit: 1_000,
    draw: { override: { leases: 6, movesLeader: true, operatorPaceMs: 300 } },
    patches: [
      patch(
        'libs/core/statemachine/src/apply/applier.ts',
        'if (request.term !== entry.term) return this.#ok();\n    const present',
        'if (request.term > entry.term) return this.#ok();\n    const present',
      ),
    ],
  },
  {
    id: '19',
    what: 'a gateway retries a write without its session',
    limit: 100,
    patches: [
      patch(
        'libs/server/router/src/calls/retrying-call.ts',
        'let metadata = this.#slot?.session.addTo(route.metadata) ?? route.metadata;',
        'let metadata = route.metadata;',
      ),
    ],
  },
  {
    id: '25',
    what: 'a slow watcher skips compacted revisions',
    limit: 300,
    patches: [
      patch(
        'libs/core/watch/src/unsynced-watchers.ts',
        'if (this.#isLost(watcher, compactRevision)) this.#host.onCompacted(watcher, compactRevision);\n      else this.add(watcher);',
        'if (this.#isLost(watcher, compactRevision)) {\n' +
          '        watcher.next = compactRevision;\n        watcher.partial = null;\n      }\n      this.add(watcher);',
      ),
      patch(
        'libs/core/watch/src/unsynced-watchers.ts',
        'if (number * BUCKET_REVISIONS >= compactRevision) continue;',
        'continue;',
      ),
      patch(
        'libs/core/watch/src/watch-dispatcher.ts',
        'else if (watcher.next < this.#ports.store.compactRevision) {\n      this.#compact(watcher, this.#ports.store.compactRevision);\n    } else {',
        'else {',
      ),
    ],
  },
  {
    id: '25b',
    what: 'progress is reported while a watcher is unsynced',
    limit: 300,
    patches: [
      patch(
        'libs/core/watch/src/server-watch-stream.ts',
        'if (this.#watchers.size === 0 || this.unsynced > 0 || this.compacted > 0) return;',
        'if (this.#watchers.size === 0) return;',
      ),
    ],
  },
  {
    id: '25c',
    what: 'a watcher falls back to history one revision too late',
    limit: 300,
    patches: [
      patch(
        'libs/core/watch/src/watch-dispatcher.ts',
        'this.#fallBack(watcher, revision);\n    else {',
        'this.#fallBack(watcher, revision + 1);\n    else {',
      ),
    ],
  },
  {
    id: '25d',
    what: 'watchers miss the events in an installed snapshot',
    limit: 1_000,
    draw: SNAPSHOTS,
    patches: [
      patch(
        'libs/core/watch/src/watch-dispatcher.ts',
        'this.#fallBack(watcher, Math.max(watcher.next, missed));',
        'watcher.next = revision + 1;',
      ),
    ],
  },
  {
    id: '25e',
    what: 'history is not retained for a watcher that falls back from synced',
    limit: 100,
    draw: SLOW_HISTORY,
    patches: [patch('libs/core/watch/src/watch-dispatcher.ts', 'this.retention.add(watcher);', '')],
  },
  {
    id: '25f',
    what: 'an evicted block is read again from the start of its revision',
    limit: 30,
    draw: SLOW_HISTORY,
    patches: [patch('libs/core/watch/src/event-block.ts', 'read(this.#firstSub);', 'read(0);')],
  },
  {
    id: '26b',
    what: 'a member continues after a disk error',
    limit: 100,
    patches: [
      patch(
        'libs/server/log/src/segmented-log.ts',
        'if (failure !== null || this.#failure !== null) {\n      const first',
        'if (failure !== null && this.#failure !== null) {\n      const first',
      ),
    ],
  },
  {
    id: '28b',
    what: 'a member whose disk was rolled back votes before checking with its peers',
    limit: 100,
    draw: { kinds: ['roll-back'], override: { members: 3, changesMembers: false } },
    patches: [
      patch(
        'libs/core/raft/src/raft.ts',
        'this.rollbackCheck = initial.restarted',
        'this.rollbackCheck = initial.watermarks === null',
      ),
    ],
  },
  {
    id: '30',
    what: 'a tombstone at the compact revision is dropped',
    limit: 1_000,
    patches: [
      patch(
        'libs/core/mvcc/src/key-index/key-history.ts',
        'let first = last;\n    while (first > 0',
        'if (this.tombstoneAt(last)) return last + 1;\n    let first = last;\n    while (first > 0',
      ),
    ],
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
    patches: [
      patch(
        'libs/server/api/src/lease/keep-alive.ts',
        'this.api.reads.add(this);',
        'this.confirmed(null);',
      ),
    ],
  },
  {
    id: '32',
    what: 'a session releases a response before the client has received it',
    limit: 300,
    patches: [
      patch(
        'libs/server/router/src/calls/session.ts',
        'while (this.#lowest < this.#next && this.#finished[this.#lowest % SESSION_WINDOW] === 1) {',
        'while (this.#lowest < this.#next) {',
      ),
    ],
  },
  {
    id: '33',
    what: 'a linearizable read does not wait for its read index',
    limit: 100,
    patches: [
      patch(
        'libs/server/replica/src/reads/read-queue.ts',
        'if (this.#ports.applied() >= index) {',
        'if (index > 0) {',
      ),
    ],
  },
  {
    id: '34',
    what: 'a gateway resumes a watch one revision too late',
    limit: 300,
    patches: [
      patch(
        'libs/server/router/src/watch/watcher.ts',
        'return this.isPartial ? this.partialRevision : this.next;',
        'return this.isPartial ? this.partialRevision : this.next + (this.next > 0 ? 1 : 0);',
      ),
    ],
  },
  {
    id: '35',
    what: "a new leader uses the old leader's lease deadlines",
    limit: 300,
    patches: [
      patch(
        'libs/core/lease/src/lessor.ts',
        'lease.deadlineMs = nowMs + left * 1_000 + extendMs;',
        'lease.deadlineMs ||= nowMs + left * 500;',
      ),
    ],
  },
  {
    id: '36',
    what: 'the log is truncated up to the applied index instead of the flushed index',
    limit: 100,
    patches: [
      patch(
        'libs/server/replica/src/apply/state-writer.ts',
        'const writtenIndex = this.#written;',
        'const writtenIndex = this.machine.appliedIndex;',
      ),
    ],
  },
  {
    id: '37',
    what: 'a gateway treats a closed link as open',
    limit: 100,
    patches: [
      patch('libs/server/router/src/members/link-pool.ts', 'this.#linked.delete(memberId);', ''),
    ],
  },
  {
    id: '38',
    what: "a gateway ignores a member's report unless the member list is current",
    limit: 100,
    patches: [
      patch(
        'libs/server/router/src/members/link-pool.ts',
        'this.#router.memberReport(linkId, isCurrent',
        'if (isCurrent) this.#router.memberReport(linkId, isCurrent',
      ),
    ],
  },
];
