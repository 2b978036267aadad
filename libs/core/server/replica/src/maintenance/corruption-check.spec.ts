import { encodeUtf8 } from '@conclave/base';
import { CompactionRequest, PutRequest, RequestField } from '@conclave/wire';
import { CorruptionCheck, type MemberHash, findDivergentMembers } from './corruption-check.js';
import { MiniCluster } from '../testing/mini-cluster.js';
import type { MiniMember } from '../testing/mini-cluster.js';
import type { ProposalResult } from '../types.js';

const seed = Number(process.env['SEED'] ?? 41);
const CORRUPT = 2;

/** Each row has the cluster size, the reported hashes and the members that should be flagged. */
test.each<[string, number, [bigint, number][], bigint[]]>([
  [
    'all agree',
    3,
    [
      [1n, 7],
      [2n, 7],
      [3n, 7],
    ],
    [],
  ],
  [
    'one differs',
    3,
    [
      [1n, 7],
      [2n, 7],
      [3n, 8],
    ],
    [3n],
  ],
  [
    'the leader differs',
    3,
    [
      [1n, 9],
      [2n, 7],
      [3n, 7],
    ],
    [1n],
  ],
  [
    'two of five differ, each in its own way',
    5,
    [
      [1n, 7],
      [2n, 8],
      [3n, 7],
      [4n, 9],
      [5n, 7],
    ],
    [2n, 4n],
  ],
  [
    'two members disagree',
    2,
    [
      [1n, 7],
      [2n, 8],
    ],
    [0n],
  ],
  [
    'two of five are not a majority',
    5,
    [
      [1n, 7],
      [2n, 7],
      [3n, 8],
    ],
    [0n],
  ],
  ['only one member reports', 3, [[1n, 7]], []],
])('%s', (_name, members, hashes, wrong) => {
  expect(findDivergentMembers(new Map(hashes), members)).toEqual(wrong);
});

/** Three members with a corruption check on the leader. `off` is added to a member's hash. */
class CheckedCluster {
  readonly cluster = new MiniCluster({ members: 3, seed });
  readonly off = new Map<bigint, number>();
  /** Members that do not respond. */
  readonly silent = new Set<bigint>();
  requestCount = 0;
  readonly #check: CorruptionCheck;

  constructor(options: { stateEveryMs: number; compactionsEveryMs: number }) {
    this.cluster.until('a leader', () => this.cluster.leader?.running.published === true);
    const replica = this.leader.running;
    this.#check = new CorruptionCheck(
      options,
      {
        replica,
        probe: this.leader.probe,
        requestHashes: (revision, done) => this.#requestHashes(revision, done),
      },
      this.cluster.nowMs,
    );
  }

  get leader(): MiniMember {
    return this.cluster.leader as MiniMember;
  }

  get others(): MiniMember[] {
    return this.cluster.members.filter((member) => member !== this.leader);
  }

  #requestHashes(revision: number, done: (hashes: readonly MemberHash[]) => void): void {
    this.requestCount++;
    const hashes: MemberHash[] = [];
    for (const { id, running } of this.others) {
      running.machine.store.hashKv(revision, (result) => {
        const known = result.ok && !this.silent.has(id);
        const answer = known ? { ...result, hash: result.hash + (this.off.get(id) ?? 0) } : null;
        hashes.push({ memberId: id, state: answer });
        if (hashes.length === this.others.length) done(hashes);
      });
    }
  }

  write(field: number, body: Uint8Array): void {
    const results: ProposalResult[] = [];
    const proposal = { field, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
    this.leader.running.propose(proposal, 7_000, (result) => results.push(result));
    this.cluster.until('the response', () => results.length > 0);
  }

  compact(): void {
    const { revision } = this.leader.running.machine.store;
    this.write(RequestField.COMPACTION, CompactionRequest.encode({ revision, physical: false }));
  }

  put(key: string): void {
    this.write(RequestField.PUT, PutRequest.encode(PutRequest.create({ key: encodeUtf8(key) })));
  }

  advance(ms: number): void {
    for (const end = this.cluster.nowMs + ms; this.cluster.nowMs < end;) {
      this.#check.poll(this.cluster.nowMs);
      this.cluster.advance(20);
    }
  }

  get corrupt(): bigint[] {
    const { alarms } = this.others[0]?.running.machine ?? { alarms: [] };
    return alarms.filter(({ alarm }) => alarm === CORRUPT).map(({ memberId }) => memberId);
  }
}

test('compares states periodically and raises an alarm for the member that differs', () => {
  const checked = new CheckedCluster({ stateEveryMs: 1_000, compactionsEveryMs: 0 });
  checked.put('a');
  checked.advance(3_500);
  expect(checked.requestCount).toBe(3);
  expect(checked.corrupt).toEqual([]);
  const [wrong] = checked.others as [MiniMember];
  checked.off.set(wrong.id, 1);
  checked.advance(3_500);
  expect(checked.corrupt).toEqual([wrong.id]);
});

test('checks a compaction until all members have reported its hash', () => {
  const checked = new CheckedCluster({ stateEveryMs: 0, compactionsEveryMs: 1_000 });
  const [silent, wrong] = checked.others as [MiniMember, MiniMember];
  checked.advance(2_500);
  expect(checked.requestCount).toBe(0);
  checked.put('a');
  checked.compact();
  checked.silent.add(silent.id);
  checked.advance(2_500);
  expect(checked.requestCount).toBeGreaterThan(1);
  checked.silent.clear();
  checked.requestCount = 0;
  checked.advance(5_000);
  expect(checked.requestCount).toBe(1);
  expect(checked.corrupt).toEqual([]);
  checked.off.set(wrong.id, 1);
  checked.put('a');
  checked.compact();
  checked.advance(2_500);
  expect(checked.corrupt).toEqual([wrong.id]);
});
