import { type Entry, EntryType } from '@conclave/wire';
import { ProposalTable } from './proposal-table.js';
import type { PendingProposal } from './proposal-table.js';
import { NO_ORIGIN, type ProposalResult } from '../types.js';

const BYTES = new Uint8Array(0);
const OK = { ok: true, revision: 2, body: BYTES } as const;

function entry(index: number, term: number): Entry {
  return { index, term, type: EntryType.NORMAL, data: BYTES };
}

function pending(
  id: bigint,
  results: ProposalResult[],
  more: Partial<PendingProposal> = {},
): PendingProposal {
  return {
    requestId: id,
    type: EntryType.NORMAL,
    data: BYTES,
    startMs: 0,
    deadlineMs: 100,
    repeatable: false,
    isPerishable: false,
    proposedTerm: 0,
    isTermBound: false,
    index: 0,
    origin: NO_ORIGIN,
    span: null,
    done: (result) => results.push(result),
    at: 0,
    ...more,
  };
}

const PROPOSAL_BYTES_MAX = 1024 * 1024;

function toPropose(table: ProposalTable, term: number): bigint[] {
  const ids: bigint[] = [];
  table.forEachToPropose(term, ({ requestId }) => ids.push(requestId));
  return ids;
}

describe('ProposalTable', () => {
  test('completes a proposal only once', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    table.add(pending(1n, results));
    table.applied(entry(7, 3), 1n, OK, 3);
    table.applied(entry(7, 3), 1n, OK, 3);
    table.expire(1_000, () => 'timeout');
    expect(results).toEqual([{ ok: true, result: OK, term: 3 }]);
  });

  test('ignores an entry of another member whose request ID has the same counter', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    table.add(pending((1n << 48n) | 5n, results));
    table.applied(entry(7, 3), (2n << 48n) | 5n, OK, 3);
    expect([results, table.size]).toEqual([[], 1]);
  });

  test('fails a proposal at its deadline with the given code', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    table.add(pending(1n, results));
    table.expire(99, () => 'timeout');
    expect(results).toEqual([]);
    table.expire(100, () => 'timeout-connection-lost');
    expect(results).toEqual([{ ok: false, code: 'timeout-connection-lost' }]);
  });

  test('proposes again only what Raft has not accepted or what is repeatable', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    table.add(pending(1n, []));
    table.add(pending(2n, [], { proposedTerm: 2 }));
    table.add(pending(3n, [], { proposedTerm: 2, repeatable: true }));
    table.add(pending(4n, [], { proposedTerm: 3, repeatable: true }));
    expect(toPropose(table, 3)).toEqual([1n, 3n]);
  });

  test('proposes again in the original order', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    table.add(pending(1n, []));
    table.add(pending(2n, [], { proposedTerm: 2, index: 8, repeatable: true }));
    table.add(pending(3n, [], { proposedTerm: 1, index: 7, repeatable: true }));
    expect(toPropose(table, 3)).toEqual([1n, 2n, 3n]);
  });

  test('only an entry of a later term proves that a term-bound proposal is lost', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    table.add(pending(1n, [], { proposedTerm: 2, isTermBound: true }));
    table.add(pending(2n, [], { proposedTerm: 2 }));
    table.termApplied(2);
    expect(toPropose(table, 3)).toEqual([]);
    table.termApplied(3);
    expect(toPropose(table, 3)).toEqual([1n]);
  });

  test('does not repeat a proposal of a term that an installed snapshot covers', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    for (const term of [1, 2, 3]) {
      table.add(pending(BigInt(term), [], { proposedTerm: term, isTermBound: true }));
    }
    table.snapshotInstalled(2);
    table.termApplied(4);
    expect(toPropose(table, 4)).toEqual([3n]);
  });

  test('keeps proposals that are less than 131,072 indexes apart on the lookup by index', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const indexes = [7, 7 + 2 ** 16, 9, 9 + 2 ** 17];
    const all = indexes.map((index) => pending(BigInt(index), [], { proposedTerm: 2, index }));
    for (const one of all) table.add(one);
    expect(all.map(({ index }) => index)).toEqual([7, 7 + 2 ** 16, 0, 9 + 2 ** 17]);
  });

  test('allocates no larger ring for consecutive or overwritten indexes', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const fill = jest.spyOn(Array.prototype, 'fill');
    for (const [i, index] of [7, 8, 7].entries()) {
      table.add(pending(BigInt(i + 1), [], { proposedTerm: i + 1, index }));
    }
    const allocations = fill.mock.calls.length;
    fill.mockRestore();
    expect(allocations).toBe(0);
  });

  test('asserts that an index is used once per term', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    table.add(pending(1n, [], { proposedTerm: 2, index: 7 }));
    expect(() => table.add(pending(2n, [], { proposedTerm: 2, index: 7 }))).toThrow(
      'once per term',
    );
  });

  test.each([0, 7])('does not fail a completed proposal with index %d', (index) => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    const completed = pending(1n, results, { proposedTerm: 2, index });
    table.add(completed);
    table.applied(entry(7, 2), 1n, OK, 2);
    table.fail(completed, 'timeout');
    table.failAll('stopped');
    expect(results).toEqual([{ ok: true, result: OK, term: 2 }]);
  });

  test('holds at most 65,536 proposals', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    table.add(pending(1n, []));
    expect([table.isFull(0, 65_535), table.isFull(0, 65_536)]).toEqual([false, true]);
  });

  test('matches a local entry by both index and term', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    table.add(pending(1n, results, { proposedTerm: 2, index: 7 }));
    table.applied(entry(7, 3), 5n, OK, 3);
    table.applied(entry(8, 2), 5n, OK, 3);
    expect(results).toEqual([]);
    table.applied(entry(7, 2), 1n, OK, 3);
    expect(results).toEqual([{ ok: true, result: OK, term: 3 }]);
    expect(table.size).toBe(0);
  });

  test('finds a proposal by request ID after its entry was overwritten', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const first: ProposalResult[] = [];
    const second: ProposalResult[] = [];
    table.add(pending(1n, first, { proposedTerm: 2, index: 7 }));
    table.add(pending(2n, second, { proposedTerm: 4, index: 7 }));
    expect(table.size).toBe(2);
    table.applied(entry(7, 4), 2n, OK, 4);
    expect([first.length, second.length]).toEqual([0, 1]);
    table.applied(entry(9, 4), 1n, OK, 4);
    expect(first.length).toBe(1);
    expect(table.size).toBe(0);
  });

  test('finds a repeated proposal only at its new index', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    const again = pending(1n, results, { proposedTerm: 2, index: 7, repeatable: true });
    table.add(again);
    table.proposed(again, 3, 9);
    table.applied(entry(7, 2), 1n, OK, 3);
    expect(results).toEqual([]);
    table.proposed(again, 4, 0);
    table.applied(entry(9, 3), 6n, OK, 4);
    expect(results).toEqual([]);
    table.applied(entry(12, 4), 1n, OK, 4);
    expect(results.length).toBe(1);
    table.proposed(again, 5, 13);
    expect(table.size).toBe(0);
  });

  test('finds many proposals with widely spaced indexes', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    const near = Array.from({ length: 3_000 }, (_, i) => 7 + i);
    const far = [2 ** 17, 2 ** 18, 2 ** 33].map((distance) => 7 + distance);
    const indexes = [...near, ...far];
    for (const index of indexes) {
      table.add(pending(BigInt(index), results, { proposedTerm: 2, index }));
    }
    expect(table.size).toBe(indexes.length);
    for (const index of indexes) table.applied(entry(index, 2), BigInt(index), OK, 2);
    expect([results.length, table.size]).toEqual([indexes.length, 0]);
  });

  test('does not complete a cancelled proposal', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    const results: ProposalResult[] = [];
    const cancelled = pending(1n, results);
    table.add(cancelled);
    table.cancel(cancelled);
    table.applied(entry(7, 3), 1n, OK, 3);
    expect(results).toEqual([]);
    expect(table.size).toBe(0);
  });

  test('enforces the byte limit, but always accepts the first proposal', () => {
    const table = new ProposalTable(PROPOSAL_BYTES_MAX);
    expect(table.isFull(PROPOSAL_BYTES_MAX + 1)).toBe(false);
    const data = new Uint8Array(PROPOSAL_BYTES_MAX - 10);
    const results: ProposalResult[] = [];
    const large = pending(1n, results, { data });
    table.add(large);
    table.add(pending(2n, results, { data: new Uint8Array(10) }));
    expect(table.isFull(1)).toBe(true);
    table.cancel(large);
    table.cancel(large);
    expect(table.isFull(PROPOSAL_BYTES_MAX - 10)).toBe(false);
    expect(table.isFull(PROPOSAL_BYTES_MAX - 9)).toBe(true);
    table.failAll('stopped');
    table.add(pending(3n, results));
    expect(table.isFull(PROPOSAL_BYTES_MAX)).toBe(false);
  });
});
