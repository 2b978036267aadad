// Planted bugs in what gateways keep of answers to gets. The same form as in mutant-list.mjs; run at level 2.

import { patch } from './mutant-list-wiring.mjs';

/** Many clients on few keys, at members and at a gateway whose answers take all kinds of time. */
const draw = {
  kinds: [],
  durationMsMax: 8_000,
  override: {
    ...{ members: 3, gateways: 1, access: 'both', newcomers: false, changesRights: false },
    ...{ workers: 10, watchers: 1, leases: 0, lockers: 0, v2Clients: 0, changesMembers: false },
    work: { registers: 6, counters: 1, thinkMs: 5, paddingMax: 0, compacts: false },
    network: {
      ...{ minMs: 0.1, meanMs: 10 },
      ...{ lossChance: 0, duplicateChance: 0, reorderChance: 0, replayChance: 0 },
    },
  },
};

export const KEPT = [
  {
    id: '104',
    what: 'a gateway goes on with what it kept of a key that was changed',
    limit: 60,
    draw,
    patches: [patch('libs/server/router/src/kept-gets.ts', 'this.#answers.forget(', 'Math.abs(')],
  },
  {
    id: '105',
    what: 'a get takes the word of a question that had left before the get came',
    limit: 400,
    draw,
    patches: [patch('libs/server/router/src/kept-gets.ts', '!newest.isSent && ', '')],
  },
];
