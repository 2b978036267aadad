import { NO_PROBE } from '@conclave/base';
import { RevisionGaps } from '@conclave/mvcc';
import { CompactionRequest, RequestField } from '@conclave/wire';
import { AutoCompaction, type AutoCompactionPolicy } from './auto-compaction.js';
import type { Machine } from '@conclave/statemachine';
import type { Proposal, ProposalResult } from '../types.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** A fake member whose revision grows by one per second. `requests` has [time, revision] pairs. */
class GrowingMember {
  readonly requests: [number, number][] = [];
  readonly lines: string[] = [];
  nowMs = 0;
  isLeader = true;
  revision = 1;
  grows = true;
  result: ProposalResult = {
    ok: true,
    term: 2,
    result: { ok: true, revision: 1, body: new Uint8Array(0) },
  };
  readonly compaction: AutoCompaction;

  constructor(policy: AutoCompactionPolicy, gaps = RevisionGaps.NONE) {
    const isLeader = (): boolean => this.isLeader;
    const revision = (): number => this.revision;
    const replica = {
      get isLeader(): boolean {
        return isLeader();
      },
      get machine(): Machine {
        return { store: { revision: revision(), gaps } } as unknown as Machine;
      },
      propose: (p: Proposal, _timeoutMs: number, done: (result: ProposalResult) => void) => {
        expect(p.field).toBe(RequestField.COMPACTION);
        this.requests.push([this.nowMs, CompactionRequest.decode(p.body).revision]);
        done(this.result);
        return () => undefined;
      },
    };
    const probe = { ...NO_PROBE, log: (_: unknown, line: string) => void this.lines.push(line) };
    this.compaction = new AutoCompaction(policy, { replica, probe }, 0);
  }

  advance(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end;) {
      this.nowMs += 1_000;
      if (this.grows) this.revision++;
      this.compaction.poll(this.nowMs);
    }
  }
}

describe('periodic', () => {
  test('compacts every period to the revision from one period ago', () => {
    const member = new GrowingMember({ mode: 'periodic', periodMs: 10 * MINUTE });
    member.advance(31 * MINUTE);
    expect(member.requests).toEqual([
      [10 * MINUTE, 1],
      [20 * MINUTE, 601],
      [30 * MINUTE, 1_201],
    ]);
    expect(member.lines.slice(0, 2)).toEqual([
      'starting auto periodic compaction',
      'completed auto periodic compaction',
    ]);
  });

  test('with a period above one hour, compacts after the period and then hourly', () => {
    const member = new GrowingMember({ mode: 'periodic', periodMs: 3 * HOUR });
    member.advance(5 * HOUR + MINUTE);
    expect(member.requests).toEqual([
      [3 * HOUR, 1],
      [4 * HOUR, 3_601],
      [5 * HOUR, 7_201],
    ]);
  });

  test('compacts only on the leader, but samples on followers too', () => {
    const member = new GrowingMember({ mode: 'periodic', periodMs: 10 * MINUTE });
    member.isLeader = false;
    member.advance(25 * MINUTE);
    expect(member.requests).toEqual([]);
    member.isLeader = true;
    member.advance(MINUTE);
    expect(member.requests).toEqual([[26 * MINUTE, 961]]);
  });

  test('retries a failure at the next sample, and skips an unchanged revision', () => {
    const member = new GrowingMember({ mode: 'periodic', periodMs: 10 * MINUTE });
    member.result = { ok: false, code: 'timeout' };
    member.advance(11 * MINUTE);
    expect(member.requests.map(([at]) => at)).toEqual([10 * MINUTE, 11 * MINUTE]);
    expect(member.lines).toContain('failed auto periodic compaction');
    // A revision that is already compacted counts as success.
    const result = { ok: false, code: 'compacted', revision: 1 } as const;
    member.result = { ok: true, term: 2, result };
    member.grows = false;
    member.advance(HOUR);
    const revisions = member.requests.map(([, revision]) => revision);
    expect(revisions.slice(2)).toEqual([121, 661]);
  });
});

describe('revision', () => {
  test('compacts every five minutes to the current revision minus the retention', () => {
    const member = new GrowingMember({ mode: 'revision', keep: 400 });
    member.advance(15 * MINUTE);
    expect(member.requests).toEqual([
      [10 * MINUTE, 201],
      [15 * MINUTE, 501],
    ]);
    member.grows = false;
    member.advance(HOUR);
    expect(member.requests.length).toBe(2);
  });
});

test('retention by revision counts the writes on both sides of a gap', () => {
  const gaps = new RevisionGaps([{ after: 5_000, end: 1e13 }]);
  const member = new GrowingMember({ mode: 'revision', keep: 1_000 }, gaps);
  member.revision = 1e13;
  member.advance(20 * MINUTE);
  expect(member.requests.map(([, revision]) => revision)).toEqual([
    4_300,
    4_600,
    4_900,
    1e13 + 200,
  ]);
});
