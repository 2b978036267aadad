/** Level 2 mutants: leader placement, and applying entries ahead of a slow disk. */
import type { Mutant } from './mutant.js';

const POLICY = 'libs/core/server/replica/src/placement/placement-policy.ts';

/** `placement` has the priority and the added log latency of each member. */
function draw(kinds: string[], ...placement: [priority: number, slowDiskMs: number][]): object {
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

export const PLACEMENT: Mutant[] = [
  {
    id: '143',
    what: 'a leader transfers leadership after its network has recovered',
    scripts: ['l2-transfer-after-the-network-has-recovered'],
    file: POLICY,
    find: 'confirmedAtMs > this.#confirmedAtMs',
    replace: 'true',
  },
  {
    id: '142',
    what: 'the state is written before the log entries that it was built from',
    limit: 20,
    draw: draw(['power'], [0, 200], [0, 0], [0, 0]),
    file: 'libs/core/server/replica/src/storage/storage.ts',
    find: '!this.#context.raft.hasAppliedAhead',
    replace: 'true',
  },
];
