import { type Candidate, type PlacementInput, PlacementPolicy } from './placement-policy.js';

const member = (id: bigint, diskLatencyMs: number, priority = 0): Candidate => ({
  id,
  diskLatencyMs,
  priority,
});

class Leader {
  readonly policy: PlacementPolicy;
  nowMs = 0;
  #slowWrites = 0;

  constructor(priority = 0) {
    this.policy = new PlacementPolicy(priority);
  }

  /** Returns the first decision within `seconds`. A slow disk completes two writes per second. */
  run(seconds: number, input: Partial<PlacementInput> & { isIdle?: boolean }): string | null {
    const { diskLatencyMs = 0, candidates = [], isHeld = false, isIdle = false } = input;
    for (let second = 0; second < seconds; second++) {
      this.nowMs += 1_000;
      if (diskLatencyMs >= 50 && !isIdle) this.#slowWrites += 2;
      const slowWrites = this.#slowWrites;
      const decision = this.policy.decide(this.nowMs, {
        diskLatencyMs,
        candidates,
        isHeld,
        slowWrites,
      });
      if (decision !== null) return `${decision.reason} to ${decision.to.id} after ${second} s`;
    }
    return null;
  }
}

describe('slow disk', () => {
  const slow = { diskLatencyMs: 200, candidates: [member(2n, 190), member(3n, 0)] };

  test('transfers to a much faster member', () => {
    expect(new Leader().run(60, slow)).toBe('slow-disk to 3 after 4 s');
  });

  test.each([
    ['all disks are slow', 200, 60],
    ['the leader is slower, but fast enough', 40, 0],
  ])('does not transfer if %s', (_what, diskLatencyMs, otherMs) => {
    const candidates = [member(2n, otherMs), member(3n, otherMs)];
    expect(new Leader().run(600, { diskLatencyMs, candidates })).toBeNull();
  });

  test('ignores short periods, and an outdated latency', () => {
    const leader = new Leader();
    for (let i = 0; i < 10; i++) {
      expect(leader.run(4, slow)).toBeNull();
      expect(leader.run(1, { ...slow, diskLatencyMs: 0 })).toBeNull();
    }
    expect(leader.run(4, slow)).toBeNull();
    expect(leader.run(600, { ...slow, isIdle: true })).toBeNull();
  });

  test('chooses the highest priority among the fast members, even during a hold', () => {
    const candidates = [member(2n, 0, 1), member(3n, 10, 2), member(4n, 40, 3)];
    const input = { diskLatencyMs: 200, candidates, isHeld: true };
    expect(new Leader(9).run(60, input)).toBe('slow-disk to 3 after 4 s');
  });

  test('backs off exponentially, and claims no priority meanwhile', () => {
    const leader = new Leader(5);
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 4 s');
    expect(leader.policy.claimedPriority(leader.nowMs + 29_000)).toBe(0);
    expect(leader.policy.claimedPriority(leader.nowMs + 30_000)).toBe(5);
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 29 s');
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 59 s');
    expect(leader.run(720, {})).toBeNull();
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 4 s');
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 29 s');
  });
});

describe('priority', () => {
  const candidates = [member(2n, 0, 1), member(3n, 0, 2)];

  test('transfers to the highest priority, but not to an equal one', () => {
    expect(new Leader().run(60, { candidates })).toBe('priority to 3 after 10 s');
    expect(new Leader(2).run(600, { candidates })).toBeNull();
  });

  test('waits until the member has been a candidate without interruption', () => {
    const leader = new Leader(1);
    expect(leader.run(10, { candidates })).toBeNull();
    expect(leader.run(1, {})).toBeNull();
    expect(leader.run(60, { candidates })).toBe('priority to 3 after 10 s');
  });

  test('skips a member whose disk is slower, unless all disks are slow', () => {
    const uneven = [member(2n, 0, 1), member(3n, 30, 2)];
    expect(new Leader().run(60, { candidates: uneven })).toBe('priority to 2 after 10 s');
    const allSlow = { diskLatencyMs: 200, candidates: [member(2n, 200), member(3n, 220, 2)] };
    expect(new Leader().run(60, allSlow)).toBe('priority to 3 after 10 s');
  });

  test('is suspended during a hold', () => {
    expect(new Leader().run(600, { candidates, isHeld: true })).toBeNull();
  });

  test('backs off if leadership keeps returning', () => {
    const leader = new Leader();
    const decisions = [1, 2, 3, 4].map(() => leader.run(600, { candidates }));
    expect(decisions).toEqual([10, 10, 19, 39].map((s) => `priority to 3 after ${s} s`));
  });
});
