import { type Candidate, type PlacementInput, PlacementPolicy } from './placement-policy.js';

const member = (id: bigint, delayMs: number, priority = 0): Candidate => ({
  id,
  delayMs,
  peakDelayMs: delayMs,
  distanceMs: 0,
  hasYielded: false,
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
  run(
    seconds: number,
    input: Partial<PlacementInput> & { diskLatencyMs?: number; isIdle?: boolean; fails?: boolean },
  ): string | null {
    const { diskLatencyMs = 0, candidates = [], isHeld = false, isIdle = false } = input;
    for (let second = 0; second < seconds; second++) {
      this.nowMs += 1_000;
      if (diskLatencyMs >= 50 && !isIdle) this.#slowWrites += 2;
      const slowWrites = this.#slowWrites;
      const decision = this.policy.decide(this.nowMs, {
        delay: input.delay ?? { disk: diskLatencyMs, cpu: 0, network: 0 },
        distanceMs: 0,
        candidates,
        isHeld,
        slowWrites,
        confirmedAtMs: input.confirmedAtMs ?? this.nowMs,
      });
      if (decision === null) continue;
      if (input.fails !== true) this.policy.stepDown();
      return `${decision.reason} to ${decision.to.id} after ${second} s`;
    }
    return null;
  }
}

describe('slow disk', () => {
  const slow = { diskLatencyMs: 200, candidates: [member(2n, 190), member(3n, 0)] };

  test('transfers to a much faster member', () => {
    expect(new Leader().run(60, slow)).toBe('slow-disk to 3 after 4 s');
  });

  test('transfers although the faster member has occasional stalls', () => {
    const candidates = [{ ...member(2n, 0), peakDelayMs: 150 }];
    expect(new Leader().run(60, { ...slow, candidates })).toBe('slow-disk to 2 after 4 s');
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
    expect(leader.policy.hasYielded(leader.nowMs + 29_000)).toBe(true);
    expect(leader.policy.hasYielded(leader.nowMs + 30_000)).toBe(false);
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 29 s');
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 59 s');
    expect(leader.run(720, {})).toBeNull();
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 4 s');
    expect(leader.run(600, slow)).toBe('slow-disk to 3 after 29 s');
  });
});

describe('slow network', () => {
  const delay = { disk: 0, cpu: 10, network: 190 };
  const slow = { delay, candidates: [member(2n, 0)] };

  test('transfers to the nearest fast member', () => {
    const candidates = [{ ...member(2n, 0), distanceMs: 40 }, member(3n, 0)];
    expect(new Leader().run(60, { delay, candidates })).toBe('slow-network to 3 after 4 s');
  });

  test.each([{ distanceMs: 200 }, { peakDelayMs: 200 }])(
    'does not transfer to a member with %j',
    (other) => {
      expect(
        new Leader().run(600, { delay, candidates: [{ ...member(2n, 0), ...other }] }),
      ).toBeNull();
    },
  );

  test('transfers to a member on a busy host', () => {
    const candidates = [{ ...member(2n, 0), peakDelayMs: 80 }];
    expect(new Leader().run(60, { delay, candidates })).toBe('slow-network to 2 after 4 s');
  });

  test('transfers only when a new sample confirms the delay', () => {
    const leader = new Leader();
    expect(leader.run(3, slow)).toBeNull();
    expect(leader.run(4, { ...slow, confirmedAtMs: leader.nowMs })).toBeNull();
    expect(leader.run(60, slow)).toBe('slow-network to 2 after 0 s');
  });

  test('tolerates a late report', () => {
    const leader = new Leader();
    expect([leader.run(3, slow), leader.run(1, { delay })]).toEqual([null, null]);
    expect(leader.run(60, slow)).toBe('slow-network to 2 after 0 s');
  });

  test('repeats a failed transfer twice before it backs off', () => {
    const leader = new Leader();
    const decisions = [1, 2, 3, 4].map(() => leader.run(600, { ...slow, fails: true }));
    expect(decisions).toEqual([4, 4, 4, 19].map((s) => `slow-network to 2 after ${s} s`));
  });

  test('keeps a delay that has moved with the leadership, unless it gets much worse', () => {
    const leader = new Leader();
    expect(
      leader.run(30, { delay, candidates: [{ ...member(2n, 0), hasYielded: true }] }),
    ).toBeNull();
    expect(leader.run(7_200, slow)).toBeNull();
    expect(leader.run(60, { ...slow, delay: { ...delay, cpu: 600 } })).toBeNull();
    expect(leader.run(60, { ...slow, delay: { ...delay, cpu: 700 } })).toBe(
      'slow-cpu to 2 after 0 s',
    );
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
