/** Level 2 mutants: member identity, permissions and the revisions of gateways. */
import type { Mutant } from './mutant.js';

/** Short scenarios with few clients, which are enough for these mutants. */
const small = (
  override: object,
  { member, kinds }: { member?: object; kinds?: string[] } = {},
) => ({
  durationMsMax: 5_000,
  member: { tickMs: 50, electionTicks: 5, ...member },
  override: {
    members: 3,
    workers: 2,
    watchers: 1,
    leases: 0,
    lockers: 0,
    newcomers: false,
    bulkBytes: 0,
    ...override,
  },
  ...(kinds && { kinds }),
});

const RELIABLE_NETWORK = {
  minMs: 0.1,
  meanMs: 0.3,
  lossChance: 0,
  duplicateChance: 0,
  reorderChance: 0,
  replayChance: 0,
};

const GATEWAYS = { gateways: 2, access: 'gateways' };

/** Members are added and removed. */
const CHANGES = { changesMembers: true, operatorPaceMs: 150 };

/** Authentication is toggled, and permissions are granted and revoked. */
const PERMISSIONS = small({ changesRights: true, access: 'both' }, { kinds: ['isolate', 'pause'] });

/** The same, at members that are partitioned from their peers but not from clients. */
const STALE_PERMISSIONS = {
  ...small({ changesRights: true, access: 'members' }, { kinds: ['halves', 'one-way'] }),
  durationMsMax: 20_000,
};

/** Disks are reverted, which the simulator does only on a lossless network. */
const REVERT = small(
  { changesMembers: false, network: { ...RELIABLE_NETWORK } },
  { kinds: ['revert'] },
);

export const MEMBERSHIP: Mutant[] = [
  {
    id: '28',
    what: 'a wiped member is accepted under its old ID',
    limit: 300,
    draw: small({ changesMembers: false }, { kinds: ['wipe', 'kill', 'isolate', 'halves'] }),
    file: 'libs/core/server/member/src/peers/handshake.ts',
    find: 'known.incarnation !== null && ',
    replace: 'known.incarnation === 0n && ',
    also: [
      {
        file: 'libs/core/server/member/src/peers/handshake.ts',
        find: 'if (incarnation !== null && ',
        replace: 'if (incarnation === 0n && ',
      },
    ],
  },
  {
    id: '42',
    what: "peers' watermarks are lost on restart",
    limit: 100,
    draw: REVERT,
    file: 'libs/core/server/member/src/peers/watermark-store.ts',
    find: 'known: table.rows,',
    replace: 'known: new Map(),',
  },
  {
    id: '46',
    what: 'a gateway returns an older revision than before',
    limit: 30,
    draw: small(GATEWAYS),
    file: 'libs/gateway/src/members/revision-floor.ts',
    find: 'get revision(): number {\n    return this.#revision;',
    replace: 'get revision(): number {\n    return 0;',
  },
  {
    id: '60',
    what: 'a removed member keeps running',
    limit: 100,
    draw: small(CHANGES, { kinds: ['kill', 'isolate'] }),
    file: 'libs/core/server/member/src/peers/peers.ts',
    find: "if (code === 'removed') this.#ports.removed(0);",
    replace: "if (code === 'removed') return;",
  },
  {
    id: '62',
    what: 'a watch continues after its permission is revoked',
    limit: 200,
    draw: PERMISSIONS,
    file: 'libs/core/server/api/src/auth/access.ts',
    find: 'return enabled ? this.#check(range, revision) : null;',
    replace: 'return enabled && revision < 0 ? this.#check(range, revision) : null;',
  },
  {
    id: '63',
    what: 'a member checks read permissions before it has caught up',
    limit: 600,
    draw: STALE_PERMISSIONS,
    file: 'libs/core/server/api/src/kv/kv.ts',
    find: 'else api.linearizable(call, scheduleRange);',
    replace:
      "else if (api.access.checkKeys(call.headers, 'range', request)) call.fail('permission-denied');\n" +
      '  else api.linearizable(call, scheduleRange);',
  },
];
