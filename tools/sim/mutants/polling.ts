/** Mutants of when a member polls. They matter only where the production `PollLoop` drives it. */
import type { Mutant } from './mutant.js';

const REPLICA = 'libs/core/server/replica/src';

/** The tests are those of the in-memory cluster, not those of the mutated file. */
export const POLLING_UNIT: Mutant[] = [
  {
    id: '420',
    what: 'a sleeping member is not woken',
    tests: 'replica/src/member-loop.spec',
    file: 'libs/core/server/member/src/poll-loop.ts',
    find: 'nextPollMs(() => this.#wait())',
    replace: 'nextPollMs(() => undefined)',
  },
  {
    id: '421',
    what: 'a new timer does not advance the planned poll',
    tests: 'replica/src/member-loop.spec',
    file: `${REPLICA}/replica.ts`,
    find: 'this.#context.pollScheduler.pollBy(this.#timers.nextMs, this.nowMs);',
    replace: '',
  },
  {
    id: '422',
    what: 'the next poll ignores the deadlines of timers',
    tests: 'replica/src/member-loop.spec',
    file: `${REPLICA}/replica.ts`,
    find: 'Math.min(this.#timers.nextMs, sampleMs,',
    replace: 'Math.min(sampleMs,',
  },
];
