// Level 2 mutants: leader placement, and applying entries ahead of a slow disk.
import { patch } from './patch.mjs';

const POLICY = 'libs/server/replica/src/leadership/placement-policy.ts';

/** `placement` has the priority and the added log latency of each member. */
function draw(kinds, ...placement) {
  return {
    kinds,
    override: { members: 3, changesMembers: false },
    member: {
      tickMs: 100,
      electionTicks: 10,
      flushIntervalMs: 50,
      placement: placement.map(([priority, slowDiskMs]) => ({ priority, slowDiskMs })),
    },
  };
}

export const PLACEMENT = [
  {
    id: '140',
    what: 'a priority returns leadership to a member with a slow disk',
    limit: 20,
    draw: draw([], [1, 200], [0, 0], [0, 0]),
    patches: [patch(POLICY, 'comparableToFastest(candidates, diskLatencyMs)', 'candidates')],
  },
  {
    id: '141',
    what: 'a leader with a slow disk transfers leadership to an equally slow member',
    limit: 20,
    draw: draw([], [0, 200], [0, 200], [0, 200]),
    patches: [patch(POLICY, 'diskLatencyMs, c.diskLatencyMs)', 'diskLatencyMs, 0)')],
  },
  {
    id: '142',
    what: 'the state is written before the log entries that it was built from',
    limit: 20,
    draw: draw(['power'], [0, 200], [0, 0], [0, 0]),
    patches: [
      patch(
        'libs/server/replica/src/raft/raft-driver.ts',
        '!this.#parts.raft.hasAppliedAhead',
        'true',
      ),
    ],
  },
];
