/** Level 2 mutants: watches that a gateway shares between clients. */
import type { Mutant } from './mutant.js';

const draw = {
  override: { members: 3, gateways: 1, access: 'gateways', newcomers: false, crowdBytes: 10_000 },
};

export const SHARED_WATCHES: Mutant[] = [
  {
    id: '100',
    what: 'a watcher that joins a shared watch late misses an event',
    limit: 60,
    draw,
    file: 'libs/optional/router/src/watch/shared-watch.ts',
    find: 'missed.push(events);',
    replace: 'if (bytes > 0) missed.length = 0;',
  },
  {
    id: '101',
    what: 'a watcher joins a shared watch although its events were evicted',
    limit: 60,
    draw,
    file: 'libs/optional/router/src/watch/shared-watch.ts',
    find: 'if (next <= this.watch.floor) return null;',
    replace: '',
  },
  {
    id: '102',
    what: 'a shared watch sends events that a watcher already has',
    limit: 100,
    draw,
    file: 'libs/optional/router/src/watch/shared-subscriber.ts',
    find: 'view === null || watcher.next > events.first',
    replace: 'view === null',
  },
];
