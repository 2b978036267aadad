import { NO_PROBE, Random, type TraceSpan } from '@conclave/base';
import type { ProposeResult, ProposedEntry } from '@conclave/raft';
import type { Applied } from '@conclave/statemachine';
import { ConfChangeType, EntryType, RequestField } from '@conclave/wire';
import { APPLY_BACKLOG_MAX, Proposer, REVOKE_BACKLOG_MAX, RequestIds } from './proposer.js';
import type { ReplicaContext } from '../context.js';
import { SlotTable } from '../raft/slot-table.js';
import type { ProposalResult } from '../types.js';

const RUN = { memberId: 1n, incarnation: 1n, seed: 1, wallMs: 0 };

function setUp(proposalBytesMax = 256 * 1024 * 1024) {
  const outcome = { ok: true, index: 1 } as ProposeResult;
  /**
   * Counts the accepted entries (`taken`) and calls. Rejects calls with more than `most` entries.
   * An `outcome` with index 0 means that the entries are forwarded.
   */
  const raft = { term: 2, commit: 0, outcome, taken: 0, calls: 0, most: 1_000, confChanges: 0 };
  const log: ProposedEntry[] = [];
  const state = { nowMs: 0, isStopped: false, failed: 0, appliedIndex: 0, reachesLeader: true };
  const wake = jest.fn();
  const count = jest.fn(() => void state.failed++);
  const proposer = new Proposer({
    raft: {
      get term() {
        return raft.term;
      },
      get commit() {
        return raft.commit;
      },
      propose: (entries: readonly ProposedEntry[]) => {
        if (!raft.outcome.ok) return raft.outcome;
        if (entries.length > raft.most) return { ok: false, code: 'uncommitted-limit' };
        raft.calls++;
        raft.taken += entries.length;
        const index = log.push(...entries) - entries.length + 1;
        return { ok: true, index: raft.outcome.index === 0 ? 0 : index };
      },
      proposeConfChange: (data: Uint8Array) => {
        if (!raft.outcome.ok) return raft.outcome;
        raft.confChanges++;
        return { ok: true, index: log.push({ type: EntryType.CONF_CHANGE, data }) };
      },
    },
    slots: new SlotTable(),
    probe: { ...NO_PROBE, count },
    clock: { wallMs: () => RUN.wallMs },
    machine: state,
    replica: Object.assign(state, { wake }),
    options: { ...RUN, requestBytesMax: 1_000, proposalBytesMax },
  } as unknown as ReplicaContext);
  const results: ProposalResult[] = [];
  const proposal = (session: bigint, bytes = 10) => ({
    field: RequestField.PUT,
    body: new Uint8Array(bytes),
    session,
    sequence: 1,
    lowestUnanswered: 1,
  });
  const put = (session = 0n, bytes = 10): void =>
    void proposer.propose(proposal(session, bytes), 1_000, (result) => results.push(result));
  const putInternal = (): void =>
    void proposer.proposeInternal(proposal(0n), 1_000, (result) => results.push(result));
  const revoke = (): void => {
    const request = { ...proposal(0n), field: RequestField.LEASE_REVOKE };
    proposer.propose(request, 1_000, (result) => results.push(result));
  };
  /** Proposes one request of each size as a group. `groupResults` has their results, by position. */
  const group = (sizes: readonly number[]) => {
    const groupResults: (ProposalResult | null)[] = sizes.map(() => null);
    const cancel = proposer.proposeGroup(
      sizes.map((bytes) => proposal(9n, bytes)),
      1_000,
      (result, at) => void (groupResults[at] = result),
    );
    return { groupResults, cancel };
  };
  const applied = (index: number, requestId = 77n) => {
    const entry = { ...(log[index - 1] as ProposedEntry), index, term: raft.term };
    const result = { ok: true, revision: index, body: new Uint8Array(0) } as const;
    return proposer.applied(entry, { requestId, result } as unknown as Applied, raft.term);
  };
  /** Applies the empty entry with which the leader of `term` starts. */
  const termStarted = (term: number): void => {
    const entry = { index: 100 + term, term, type: EntryType.NORMAL, data: new Uint8Array(0) };
    proposer.applied(entry, { requestId: 0n } as Applied, raft.term);
  };
  const addLearner = () => {
    const changes = [{ type: ConfChangeType.ADD_LEARNER, id: 5n }];
    const change = { transition: 0, changes, context: new Uint8Array(0) } as const;
    const requestId = proposer.nextRequestId();
    return proposer.proposeConfChange(change, requestId, 1_000, (result) => results.push(result));
  };
  return {
    log,
    wake,
    count,
    proposal,
    termStarted,
    addLearner,
    raft,
    state,
    proposer,
    results,
    put,
    putInternal,
    revoke,
    group,
    applied,
  };
}

const rejected = (code: string) => ({ ok: false, code });

test('rejects a new proposal if too many bytes are uncommitted', () => {
  const { raft, results, put, count } = setUp();
  raft.outcome = { ok: false, code: 'uncommitted-limit' };
  put();
  expect(results).toEqual([rejected('too-many-requests')]);
  expect(count.mock.calls).toEqual([['etcd_server_proposals_failed_total']]);
});

test('does not reject a proposal that a previous leader accepted and may have committed', () => {
  const { raft, results, put, proposer, state } = setUp();
  put(9n);
  expect(raft.taken).toBe(1);
  raft.term = 3;
  raft.outcome = { ok: false, code: 'uncommitted-limit' };
  proposer.proposeWaiting();
  expect(results).toEqual([]);
  raft.outcome = { ok: true, index: 2 };
  proposer.proposeWaiting();
  expect(raft.taken).toBe(2);
  state.nowMs = 1_000;
  proposer.expire(1_000, () => 'timeout');
  expect(results).toEqual([rejected('timeout')]);
});

test('under load, rejects writes first, then revocations, and never internal proposals', () => {
  const { raft, results, put, putInternal, revoke } = setUp();
  raft.commit = APPLY_BACKLOG_MAX + 1;
  put();
  expect(results).toEqual([rejected('too-many-requests')]);
  revoke();
  raft.commit = REVOKE_BACKLOG_MAX;
  revoke();
  expect([results.length, raft.taken]).toEqual([1, 2]);
  raft.commit++;
  revoke();
  expect(results[1]).toEqual(rejected('too-many-requests'));
  putInternal();
  expect([results.length, raft.taken]).toEqual([2, 3]);
});

test('rejects and counts an oversized request without proposing it', () => {
  const { raft, results, put, state } = setUp();
  put(0n, 1_000);
  expect(results).toEqual([rejected('request-too-large')]);
  expect([raft.taken, state.failed]).toEqual([0, 1]);
});

test('fails with deadline if Raft never accepted the proposal', () => {
  const { raft, results, put, proposer } = setUp();
  raft.outcome = { ok: false, code: 'no-leader' };
  put();
  proposer.expire(999, () => 'timeout');
  expect(results).toEqual([]);
  proposer.expire(1_000, () => 'timeout');
  expect(results).toEqual([rejected('deadline')]);
});

test('submits a group in one call, and rejects, completes and cancels its proposals individually', () => {
  const { raft, group, applied, proposer } = setUp();
  const { groupResults, cancel } = group([10, 1_000, 10, 10]);
  expect([raft.calls, raft.taken]).toEqual([1, 3]);
  expect(groupResults).toEqual([null, rejected('request-too-large'), null, null]);
  cancel(2);
  for (const index of [1, 2, 3]) applied(index);
  expect(groupResults.map((result) => result?.ok)).toEqual([true, false, undefined, true]);
  expect(proposer.size).toBe(0);
});

test('submits proposals one by one if their group is too large', () => {
  const { raft, group, applied } = setUp();
  raft.most = 1;
  const { groupResults } = group([10, 10]);
  expect([raft.calls, raft.taken]).toEqual([2, 2]);
  applied(2);
  expect(groupResults.map((result) => result?.ok)).toEqual([undefined, true]);
});

test('completes each proposal of a forwarded group by its request ID', () => {
  const { raft, group, applied } = setUp();
  raft.outcome = { ok: true, index: 0 };
  const { groupResults } = group([10, 10]);
  const ids = new RequestIds(RUN);
  for (const index of [2, 1]) applied(index);
  expect(groupResults).toEqual([null, null]);
  for (const index of [1, 2]) applied(index, ids.next());
  expect(groupResults).toMatchObject([{ result: { revision: 1 } }, { result: { revision: 2 } }]);
});

test('returns the origin of an applied proposal, and does not complete a cancelled one', () => {
  const { proposer, proposal, applied } = setUp();
  const origin = { client: '10.0.0.1', gateway: '' };
  const done = jest.fn();
  proposer.propose({ ...proposal(0n), origin }, 1_000, done);
  proposer.propose({ ...proposal(0n), origin }, 1_000, done)();
  expect([applied(1).client, applied(2).client]).toEqual(['10.0.0.1', '']);
  expect(done).toHaveBeenCalledTimes(1);
});

test('an entry without a request ID completes no proposal', () => {
  const { put, applied, results } = setUp();
  put();
  applied(1, 0n);
  expect(results).toEqual([]);
});

test('cancelling a rejected proposal does not affect the rest of its group', () => {
  const { proposer, group } = setUp();
  group([1_000, 10]).cancel(0);
  expect(proposer.size).toBe(1);
});

test('fails pending and new proposals after the member has stopped', () => {
  const { proposer, put, state, results } = setUp();
  put();
  state.isStopped = true;
  proposer.failAll('stopped');
  put();
  expect(results).toEqual([rejected('stopped'), rejected('stopped')]);
});

test('does not count applied entries as backlog', () => {
  const { raft, put, state } = setUp();
  raft.commit = state.appliedIndex = 2 * APPLY_BACKLOG_MAX;
  put();
  expect(raft.taken).toBe(1);
});

test('counts the earlier proposals of a group toward the limit on pending bytes', () => {
  const { groupResults } = setUp(1_000).group([400, 400, 400]);
  expect(groupResults).toEqual([null, null, rejected('too-many-requests')]);
});

describe('while no leader accepts proposals', () => {
  test('queues them, and submits them once the leader is connected', () => {
    const { raft, proposer, put, state, wake, applied, results } = setUp();
    state.reachesLeader = false;
    put();
    expect(raft.taken).toBe(0);
    state.reachesLeader = true;
    wake.mockClear();
    proposer.proposeWaiting();
    proposer.proposeWaiting();
    applied(1);
    expect([raft.taken, wake.mock.calls.length, results.length]).toEqual([1, 1, 1]);
  });

  test('drops a perishable one when a leader is connected, so that its caller can check again', () => {
    const { raft, proposer, proposal, state, results } = setUp();
    state.reachesLeader = false;
    proposer.propose({ ...proposal(0n), isPerishable: true }, 1_000, (one) => results.push(one));
    proposer.proposeWaiting();
    expect(results).toEqual([]);
    state.reachesLeader = true;
    proposer.proposeWaiting();
    expect([results, raft.taken]).toEqual([[rejected('dropped')], 0]);
  });

  test('retries them until Raft has forwarded them once', () => {
    const { raft, proposer, put } = setUp();
    raft.outcome = { ok: false, code: 'no-leader' };
    put();
    proposer.proposeWaiting();
    raft.outcome = { ok: true, index: 0 };
    proposer.proposeWaiting();
    proposer.proposeWaiting();
    expect(raft.taken).toBe(1);
  });

  test('rejects a queued proposal if the leader then has too many uncommitted bytes', () => {
    const { raft, proposer, put, state, results } = setUp();
    raft.outcome = { ok: false, code: 'no-leader' };
    put();
    raft.outcome = { ok: false, code: 'uncommitted-limit' };
    proposer.proposeWaiting();
    expect([results, state.failed]).toEqual([[rejected('too-many-requests')], 1]);
  });
});

describe('a write without a session', () => {
  test('is not repeated when the first entry of its own term is applied', () => {
    const { raft, put, termStarted } = setUp();
    put();
    termStarted(raft.term);
    expect(raft.taken).toBe(1);
  });

  test('is repeated only when an entry of a later term is applied, not when that term starts', () => {
    const { raft, put, termStarted } = setUp();
    put();
    raft.term = 3;
    termStarted(2);
    expect(raft.taken).toBe(1);
    termStarted(3);
    expect(raft.taken).toBe(2);
  });
});

test('scans the waiting proposals once per term, not for each applied entry', () => {
  const { proposer, termStarted } = setUp();
  const scan = jest.spyOn(proposer, 'proposeWaiting');
  for (const term of [2, 2, 3]) termStarted(term);
  expect(scan).toHaveBeenCalledTimes(2);
});

describe('a membership change', () => {
  test('completes when its entry is applied, unless it was cancelled', () => {
    const { raft, addLearner, applied, results } = setUp();
    addLearner();
    addLearner()();
    for (const index of [1, 2]) applied(index);
    expect(raft.confChanges).toBe(2);
    expect(results).toMatchObject([{ ok: true, result: { revision: 1 } }]);
  });

  test('is rejected under load', () => {
    const { raft, addLearner, results } = setUp();
    raft.commit = APPLY_BACKLOG_MAX + 1;
    addLearner()();
    expect([results, raft.confChanges]).toEqual([[rejected('too-many-requests')], 0]);
  });

  test('is dropped, not repeated, if a leader change has lost it', () => {
    const { raft, addLearner, termStarted, results } = setUp();
    addLearner();
    termStarted(++raft.term);
    expect([results, raft.confChanges]).toEqual([[rejected('dropped')], 1]);
  });

  test('is not repeated while it may still commit, and times out at its deadline', () => {
    const { raft, proposer, addLearner, results } = setUp();
    addLearner();
    raft.term = 3;
    proposer.proposeWaiting();
    proposer.expire(999, () => 'timeout');
    expect([results, raft.confChanges]).toEqual([[], 1]);
    proposer.expire(1_000, () => 'timeout');
    expect(results).toEqual([rejected('timeout')]);
  });
});

describe('a traced proposal', () => {
  const CONTEXT = new Uint8Array(25).fill(0xab);

  /** Proposes and cancels a request. Returns the entry's data and the events of its span. */
  function traced(bodyBytes: number) {
    const { proposer, proposal, log } = setUp();
    const events: string[] = [];
    const span = { contextBytes: () => CONTEXT, end: (failure: string) => events.push(failure) };
    const child = (name: string) => {
      events.push(name);
      return span;
    };
    const trace = { child } as unknown as TraceSpan;
    proposer.propose({ ...proposal(0n, bodyBytes), trace }, 1_000, () => undefined)();
    const data = Buffer.from(log[0]?.data ?? []);
    return { events, bytes: data.length, hasContext: data.includes(Buffer.from(CONTEXT)) };
  }

  test('has a span that records its cancellation', () => {
    expect(traced(10).events).toEqual(['propose', 'cancelled']);
  });

  test('carries its trace context unless that would exceed the request size limit', () => {
    const largest = 1_000 - (traced(500).bytes - 500);
    expect(traced(largest)).toMatchObject({ bytes: 1_000, hasContext: true });
    expect(traced(largest + 1)).toMatchObject({
      events: ['propose', 'cancelled'],
      hasContext: false,
    });
  });
});

describe('request IDs', () => {
  test('are consecutive', () => {
    const { proposer } = setUp();
    const first = proposer.nextRequestId();
    expect(proposer.nextRequestId()).toBe(first + 1n);
  });

  test.each([
    ['member ID', { memberId: RUN.memberId + (1n << 40n) }],
    ['incarnation', { incarnation: 2n }],
    ['start time', { wallMs: 1 }],
    ['seed', { seed: 2 }],
  ])('of two runs differ if only the %s does', (_what, other) => {
    expect(new RequestIds({ ...RUN, ...other }).next()).not.toBe(new RequestIds(RUN).next());
  });

  test("wrap around without reaching 0 or the member's prefix", () => {
    const uint32 = jest.spyOn(Random.prototype, 'uint32').mockReturnValue(0xffff_ffff);
    const below = jest.spyOn(Random.prototype, 'below').mockReturnValue(0xfffe);
    const ids = new RequestIds({ ...RUN, memberId: 2n });
    for (const spy of [uint32, below]) spy.mockRestore();
    expect([ids.next(), ids.next()]).toEqual([0x2_ffff_ffff_ffffn, 0x2_0000_0000_0001n]);
  });
});
