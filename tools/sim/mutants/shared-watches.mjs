// Level 2 mutants: watches that a gateway shares between clients.
import { patch } from './patch.mjs';

const draw = {
  override: { members: 3, gateways: 1, access: 'gateways', newcomers: false, crowdBytes: 10_000 },
};

export const SHARED_WATCHES = [
  {
    id: '100',
    what: 'a watcher that joins a shared watch late misses an event',
    limit: 60,
    draw,
    patches: [
      patch(
        'libs/server/router/src/watch/shared-watch.ts',
        'missed.push(events);',
        'if (bytes > 0) missed.length = 0;',
      ),
    ],
  },
  {
    id: '101',
    what: 'a watcher joins a shared watch although its events were evicted',
    limit: 60,
    draw,
    patches: [
      patch(
        'libs/server/router/src/watch/shared-watch.ts',
        'if (next <= this.watch.floor) return null;',
        '',
      ),
    ],
  },
  {
    id: '102',
    what: 'a shared watch sends events that a watcher already has',
    limit: 100,
    draw,
    patches: [
      patch(
        'libs/server/router/src/watch/shared-subscriber.ts',
        'view === null || watcher.next > events.first',
        'view === null',
      ),
    ],
  },
];
