/** Level 2 mutants: the gateway's read cache. */
import type { Mutant } from './mutant.js';

const CACHE = 'libs/gateway/src/cache';

/** Many clients use few keys, at members and at a gateway whose responses have widely varying latency. */
const draw = {
  kinds: [],
  durationMsMax: 8_000,
  override: {
    members: 3,
    gateways: 1,
    access: 'both',
    newcomers: false,
    changesRights: false,
    workers: 10,
    watchers: 1,
    leases: 0,
    lockers: 0,
    v2Clients: 0,
    changesMembers: false,
    work: { registers: 6, counters: 1, thinkMs: 5, paddingMax: 0, compacts: false },
    network: {
      minMs: 0.1,
      meanMs: 10,
      lossChance: 0,
      duplicateChance: 0,
      reorderChance: 0,
      replayChance: 0,
    },
  },
};

/** Permissions change while clients read through the gateway. The other load is light. */
const drawWithAuth = {
  kinds: [],
  durationMsMax: 20_000,
  override: {
    ...draw.override,
    changesRights: true,
    sendsRows: false,
    movesLeader: false,
    workers: 1,
    work: { ...draw.override.work, thinkMs: 100 },
    network: { ...draw.override.network, meanMs: 1 },
  },
};

export const READ_CACHE: Mutant[] = [
  {
    id: '104',
    what: 'a gateway does not evict a key that has changed',
    limit: 60,
    draw,
    file: `${CACHE}/read-cache.ts`,
    find: 'this.#entries.invalidate(',
    replace: 'Math.abs(',
  },
  {
    id: '105',
    what: 'a get joins a validation that was sent before the get arrived',
    limit: 400,
    draw,
    file: `${CACHE}/read-cache.ts`,
    find: 'if (this.isSent) return false;',
    replace: '',
  },
  {
    id: '106',
    what: 'a gateway uses a stale permission, because the auth version does not change',
    limit: 40,
    draw: drawWithAuth,
    file: 'libs/core/server/api/src/gateway/changes-since.ts',
    find: 'auth.version + 1',
    replace: '1',
  },
];
