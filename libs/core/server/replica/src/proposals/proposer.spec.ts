import { NO_PROBE } from '@conclave/base';
import type { ProposeResult, ProposedEntry, RawNode } from '@conclave/raft';
import type { Applied } from '@conclave/statemachine';
import { RequestField } from '@conclave/wire';
import { APPLY_BACKLOG_MAX, Proposer, REVOKE_BACKLOG_MAX } from './proposer.js';
import { SlotTable } from '../raft/slot-table.js';
import type { ProposalResult } from '../types.js';

const RUN = { memberId: 1n, incarnation: 1n, seed: 1, wallMs: 0 };

function setUp() {
  const outcome = { ok: true, index: 1 } as ProposeResult;
  /**
   * Counts the accepted entries (`taken`) and calls. Rejects calls with more than `most` entries.
   */
  const raft = { term: 2, commit: 0, outcome, taken: 0, calls: 0, most: 1_000 };
  const log: ProposedEntry[] = [];
  const state = { nowMs: 0, stopped: false, failed: 0, raft };
  const proposer = new Proposer(
    {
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
          return { ok: true, index: log.push(...entries) - entries.length + 1 };
        },
      } as unknown as RawNode,
      slots: new SlotTable(),
      probe: { ...NO_PROBE, count: () => void state.failed++ },
      nowMs: () => state.nowMs,
      appliedIndex: () => 0,
      reachesLeader: () => true,
      bindsTerms: () => true,
      stopped: () => state.stopped,
      wake: () => undefined,
      timeoutCode: () => 'timeout',
    },
    RUN,
    { requestBytesMax: 1_000, proposalBytesMax: 256 * 1024 * 1024 },
  );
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
  const applied = (index: number): void => {
    const entry = { index, term: raft.term, ...(log[index - 1] as ProposedEntry) };
    const result = { ok: true, revision: index, body: new Uint8Array(0) } as const;
    proposer.applied(entry, { requestId: 77n, result } as unknown as Applied, raft.term);
  };
  return {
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
  const { raft, results, put, state } = setUp();
  raft.outcome = { ok: false, code: 'uncommitted-limit' };
  put();
  expect(results).toEqual([rejected('too-many-requests')]);
  expect(state.failed).toBe(1);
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
  proposer.expire(1_000);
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
  proposer.expire(999);
  expect(results).toEqual([]);
  proposer.expire(1_000);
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
