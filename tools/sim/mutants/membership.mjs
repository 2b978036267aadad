// Level 2 mutants: membership, permissions, and the assembly of members and gateways.
import { patch } from './patch.mjs';

/** Short scenarios with few clients, which are enough for these mutants. */
const small = (override, { member, kinds } = {}) => ({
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

/** Members change their URLs. */
const MOVES = { movesMembers: true, operatorPaceMs: 150 };

/** Members fall behind and receive snapshots. */
const SNAPSHOTS = small(
  {},
  {
    member: { snapshotCount: 5, catchUpEntries: 0, flushIntervalMs: 50 },
    kinds: ['isolate', 'kill', 'lag'],
  },
);

/** Authentication is toggled, and permissions are granted and revoked. */
const PERMISSIONS = small({ changesRights: true, access: 'both' }, { kinds: ['isolate', 'pause'] });

/** The same, at members that are partitioned from their peers but not from clients. */
const STALE_PERMISSIONS = {
  ...small({ changesRights: true, access: 'members' }, { kinds: ['halves', 'one-way'] }),
  durationMsMax: 20_000,
};

/** Disks are rolled back, which the simulator does only on a lossless network. */
const ROLL_BACK = small(
  { changesMembers: false, network: { ...RELIABLE_NETWORK } },
  { kinds: ['roll-back'] },
);

export const MEMBERSHIP = [
  {
    id: '28',
    what: 'a wiped member is accepted under its old ID',
    limit: 300,
    draw: small({ changesMembers: false }, { kinds: ['wipe', 'kill', 'isolate', 'halves'] }),
    patches: [
      patch(
        'libs/server/member/src/peers/handshake.ts',
        'known.incarnation !== null && ',
        'known.incarnation === 0n && ',
      ),
      patch(
        'libs/server/member/src/peers/handshake.ts',
        'if (incarnation !== null && ',
        'if (incarnation === 0n && ',
      ),
    ],
  },
  {
    id: '40',
    what: 'a gateway opens sessions lazily and not again after a leader change',
    limit: 100,
    draw: small({ newcomers: true, ...GATEWAYS }),
    patches: [
      patch('libs/server/router/src/router.ts', 'this.#context.sessions.prepare();', ''),
      patch(
        'libs/server/router/src/router.ts',
        'if (members.leaderTerm !== term) this.#resendSessionCalls();',
        '',
      ),
    ],
  },
  {
    id: '41',
    what: 'space is not reclaimed after compaction',
    limit: 30,
    draw: small({}, { member: { quotaBytes: 200_000 } }),
    patches: [
      patch(
        'libs/server/replica/src/maintenance/physical-compaction.ts',
        'this.#ports.writer.space.compacted();',
        '',
      ),
    ],
  },
  {
    id: '42',
    what: "peers' watermarks are lost on restart",
    limit: 100,
    draw: ROLL_BACK,
    patches: [
      patch(
        'libs/server/member/src/peers/watermark-store.ts',
        'known: table.rows,',
        'known: new Map(),',
      ),
    ],
  },
  {
    id: '43',
    what: "members dial a moved member's old URL",
    limit: 30,
    draw: small(MOVES, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/replica/src/membership/configuration.ts',
        'if (this.#ports.machine.members !== this.#linked) this.#linkSoon();',
        '',
      ),
      patch(
        'libs/server/member/src/peers/peers.ts',
        'this.#recordAdvertisedUrls(hello.from, hello.peerURLs);',
        '',
      ),
    ],
  },
  {
    id: '44',
    what: "gateways dial a moved member's old URL",
    limit: 200,
    draw: small({ ...MOVES, ...GATEWAYS }, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/router/src/members/link-pool.ts',
        'for (const url of listed) this.#add(url, false);',
        '',
      ),
    ],
  },
  {
    id: '45',
    what: 'the leader of two members removes itself and cannot respond',
    limit: 100,
    draw: small(
      { ...CHANGES, members: 1, gateways: 0, access: 'members' },
      { member: { strictReconfig: false }, kinds: [] },
    ),
    patches: [
      patch(
        'libs/server/api/src/cluster/cluster.ts',
        'if (successor === null) return remove();',
        'if (successor === null) return remove();\n' +
          '  if (!api.replica.isLeader) {\n' +
          '    return forwardUnary(api, call, body, MemberRemoveResponse, (response) => {\n' +
          '      const own = MemberRemoveResponse.encode({ ...response, header: null });\n' +
          '      api.replyWithoutRevision(call, own);\n    });\n  }',
      ),
    ],
  },
  {
    id: '46',
    what: 'a gateway returns an older revision than before',
    limit: 30,
    draw: small(GATEWAYS),
    patches: [
      patch(
        'libs/server/router/src/members/revision-floor.ts',
        'get revision(): number {\n    return this.#revision;',
        'get revision(): number {\n    return 0;',
      ),
    ],
  },
  {
    id: '47',
    what: 'a watch catches up with one unbounded message',
    limit: 30,
    draw: small({ workers: 4, watchers: 6 }, { member: { fragmentBytesMax: 200 } }),
    patches: [
      patch(
        'libs/core/watch/src/response.ts',
        'Math.min(bytesMax, SEVERAL_REVISIONS_BYTES_MAX)',
        'Number.POSITIVE_INFINITY',
      ),
    ],
  },
  {
    id: '48',
    what: 'a member with data is checked against the bootstrap flags',
    limit: 30,
    draw: small({}, { kinds: ['other-flags', 'kill'] }),
    patches: [
      patch(
        'libs/server/member/src/startup/initial-log.ts',
        'if (here.some(',
        'const named = resolveInitialMembers(flags, deriveId).map((m) => m.id);\n' +
          '  if (!members.every((m) => named.includes(m.id))) return identity.memberId;\n' +
          '  if (here.some(',
      ),
    ],
  },
  {
    id: '50',
    what: "a member's advertised URLs are ignored",
    limit: 100,
    draw: small(MOVES, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        'this.#recordAdvertisedUrls(hello.from, hello.peerURLs);',
        '',
      ),
    ],
  },
  {
    id: '51',
    what: 'the membership is not fetched when an unknown member connects',
    limit: 100,
    draw: {
      ...small({ ...CHANGES, movesLeader: true }, { kinds: ['kill', 'isolate', 'lag'] }),
      // Leadership must change before the member returns.
      durationMsMax: 10_000,
    },
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        "if (reason?.code === 'unknown-member') this.#fetchMembers(hello.peerURLs);",
        '',
      ),
    ],
  },
  {
    id: '52',
    what: 'a restarted member behaves like a new one',
    limit: 100,
    draw: ROLL_BACK,
    patches: [
      patch('libs/server/member/src/member.ts', 'restarted: !bootstrapped', 'restarted: false'),
    ],
  },
  {
    id: '54',
    what: 'the old engine is still used after a snapshot',
    limit: 100,
    draw: SNAPSHOTS,
    patches: [
      patch(
        'libs/server/member/src/member.ts',
        'return this.#running?.engine ?? this.opened.engine;',
        'return this.opened.engine;',
      ),
    ],
  },
  {
    id: '55',
    what: 'a removed member is treated as unknown',
    limit: 100,
    draw: small(CHANGES, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        "return { state: 'removed', incarnation: null };",
        "return { state: 'unknown', incarnation: null };",
      ),
    ],
  },
  {
    id: '56',
    what: 'a joining member bootstraps its own cluster',
    limit: 30,
    draw: small(CHANGES),
    patches: [
      patch(
        'libs/server/member/src/startup/open-member.ts',
        "import type { InitialLog, MemberIdentity } from './initial-log.js';",
        "import { type InitialLog, type MemberIdentity, newClusterLog } from './initial-log.js';",
      ),
      patch(
        'libs/server/member/src/startup/open-member.ts',
        'const { cut, hardState, entries } = initialLog;',
        "const self = { id: identity.memberId, name: '', peerURLs: [] };\n" +
          '  const isFirst = initialLog.entries.length === 0 && initialLog.cut.index === 0;\n' +
          '  const { cut, hardState, entries } = isFirst ? newClusterLog([self]) : initialLog;',
      ),
    ],
  },
  {
    id: '58',
    what: 'snapshot transfers receive no ticks',
    limit: 100,
    draw: SNAPSHOTS,
    patches: [patch('libs/server/member/src/member.ts', '(now) => this.#snapshots.tick(now),', '')],
  },
  {
    id: '60',
    what: 'a removed member keeps running',
    limit: 100,
    draw: small(CHANGES, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        "if (code === 'removed') this.#ports.removed(0);",
        "if (code === 'removed') return;",
      ),
    ],
  },
  {
    id: '61',
    what: 'a member is not notified when a peer disconnects',
    limit: 600,
    draw: ROLL_BACK,
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        'this.#ports.replica()?.peerState(to, isUp);',
        'if (isUp) this.#ports.replica()?.peerState(to, isUp);',
      ),
    ],
  },
  {
    id: '62',
    what: 'a watch continues after its permission is revoked',
    limit: 200,
    draw: PERMISSIONS,
    patches: [
      patch(
        'libs/server/api/src/auth/access.ts',
        'return enabled ? this.#check(range, revision) : null;',
        'return enabled && revision < 0 ? this.#check(range, revision) : null;',
      ),
    ],
  },
  {
    id: '63',
    what: 'a member checks read permissions before it has caught up',
    limit: 600,
    draw: STALE_PERMISSIONS,
    patches: [
      patch(
        'libs/server/api/src/kv/kv.ts',
        'else api.linearizable(call, readRange);',
        "else if (api.access.checkKeys(call.headers, 'range', request)) call.fail('permission-denied');\n" +
          '  else api.linearizable(call, readRange);',
      ),
    ],
  },
  {
    id: '103',
    what: "a follower serves a gateway's reads without a read index",
    limit: 30,
    draw: small({ ...GATEWAYS, readsAtLeader: 0, workers: 6 }),
    patches: [
      patch(
        'libs/server/replica/src/replica.ts',
        '    const cancel = this.#reads.add(',
        '    if (!this.isLeader) {\n      done(null);\n      return NOTHING;\n    }\n' +
          '    const cancel = this.#reads.add(',
      ),
    ],
  },
];
