// Planted bugs in watches that clients of a gateway share. The same form as in mutant-list.mjs; run at
// level 2.

import { patch } from './mutant-list-wiring.mjs';

const draw = {
  override: { members: 3, gateways: 1, access: 'gateways', newcomers: false, crowdBytes: 10_000 },
};

export const SHARES = [
  {
    id: '100',
    what: 'who joins a shared watch late misses an event',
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
    what: 'what a gateway has forgotten counts as seen by who joins',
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
    what: 'all who share a watch get all of a response, whatever they have already',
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
