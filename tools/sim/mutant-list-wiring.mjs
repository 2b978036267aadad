// Planted bugs in how a member and a gateway are put together, and in what they owe to foreign clients. The
// same form as in mutant-list.mjs; run at level 2.

export const patch = (file, find, replace) => ({ file, find, replace });

/** Short worlds with few clients: what is wrong here shows without much to do. */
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

const CALM = {
  minMs: 0.1,
  meanMs: 0.3,
  lossChance: 0,
  duplicateChance: 0,
  reorderChance: 0,
  replayChance: 0,
};

const GATEWAYS = { gateways: 2, access: 'gateways' };

/** Members come and go. */
const CHANGES = { changesMembers: true, operatorPaceMs: 150 };

/** Members get other URLs. */
const MOVES = { movesMembers: true, operatorPaceMs: 150 };

/** Members fall behind and get snapshots. */
const SNAPSHOTS = small(
  {},
  {
    member: { snapshotCount: 5, catchUpEntries: 0, flushIntervalMs: 50 },
    kinds: ['isolate', 'kill', 'lag'],
  },
);

/** Authentication goes on and off, and a user's rights come and go. */
const RIGHTS = small({ changesRights: true, access: 'both' }, { kinds: ['isolate', 'pause'] });

/** The same, asked of members that are cut off from the others and not from their clients. */
const STALE_RIGHTS = {
  ...small({ changesRights: true, access: 'members' }, { kinds: ['halves', 'one-way'] }),
  durationMsMax: 20_000,
};

/** Disks go back in time, which happens only where nothing gets lost on the way. */
const ROLL_BACK = small({ changesMembers: false, network: { ...CALM } }, { kinds: ['roll-back'] });

export const WIRING = [
  {
    id: '28',
    what: 'a wiped member is taken for the one it was',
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
    what: 'a gateway opens its first session when a write needs it, and not again at a new leader',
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
    what: 'the space of compactions is not given back',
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
    what: 'what others held is forgotten at a restart',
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
    what: 'members dial a member that moved where it was',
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
        'this.#saysWhereItIs(hello.from, hello.peerURLs);',
        '',
      ),
    ],
  },
  {
    id: '44',
    what: 'gateways dial a member that moved where it was',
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
    what: 'the leader of two members is asked to remove itself, and cannot answer',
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
    what: 'a gateway shows an earlier state than before',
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
    what: 'a watch that catches up gets all it missed in one message',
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
    what: 'a member with data is held to the flags that found a cluster',
    limit: 30,
    draw: small({}, { kinds: ['other-flags', 'kill'] }),
    patches: [
      patch(
        'libs/server/member/src/startup/initial-log.ts',
        'if (here.some(',
        'const named = resolveInitialMembers(flags, idOf).map((m) => m.id);\n' +
          '  if (!members.every((m) => named.includes(m.id))) return identity.memberId;\n' +
          '  if (here.some(',
      ),
    ],
  },
  {
    id: '50',
    what: "a member's own word on where it is does not count",
    limit: 100,
    draw: small(MOVES, { kinds: ['kill', 'isolate'] }),
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        'this.#saysWhereItIs(hello.from, hello.peerURLs);',
        '',
      ),
    ],
  },
  {
    id: '51',
    what: 'nobody is asked about a stranger',
    limit: 100,
    draw: {
      ...small({ ...CHANGES, movesLeader: true }, { kinds: ['kill', 'isolate', 'lag'] }),
      // Others must lead by the time that a member is back.
      durationMsMax: 10_000,
    },
    patches: [
      patch(
        'libs/server/member/src/peers/peers.ts',
        "if (reason?.code === 'unknown-member') this.#askWhoIsThere(hello.peerURLs);",
        '',
      ),
    ],
  },
  {
    id: '52',
    what: 'a member that was started again takes itself for new',
    limit: 100,
    draw: ROLL_BACK,
    patches: [patch('libs/server/member/src/member.ts', 'restarted: !born', 'restarted: false')],
  },
  {
    id: '54',
    what: 'after a snapshot the engine of the start is still handed out',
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
    what: 'a removed member is only unknown',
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
    what: 'a member that joins begins a cluster of its own',
    limit: 30,
    draw: small(CHANGES),
    patches: [
      patch(
        'libs/server/member/src/startup/open-member.ts',
        "import type { Beginning } from './founding.js';",
        "import { type Beginning, newClusterLog } from './founding.js';",
      ),
      patch(
        'libs/server/member/src/startup/open-member.ts',
        'const { cut, hardState, entries } = beginning;',
        "const self = { id: identity.memberId, name: '', peerURLs: [] };\n" +
          '  const isFirst = beginning.entries.length === 0 && beginning.cut.index === 0;\n' +
          '  const { cut, hardState, entries } = isFirst ? newClusterLog([self]) : beginning;',
      ),
    ],
  },
  {
    id: '58',
    what: 'the room of snapshots is not told how time passes',
    limit: 100,
    draw: SNAPSHOTS,
    patches: [patch('libs/server/member/src/member.ts', '(now) => this.#snapshots.tick(now),', '')],
  },
  {
    id: '60',
    what: 'a member that is told that it was removed goes on',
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
    what: 'a member is not told that it lost another one',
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
    what: 'a watch outlives the right that it lived on',
    limit: 30,
    draw: RIGHTS,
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
    what: 'a member judges reads by the rights that it knows before it has caught up',
    limit: 600,
    draw: STALE_RIGHTS,
    patches: [
      patch(
        'libs/server/api/src/kv/kv.ts',
        'else api.linearizable(call, readRange);',
        "else if (api.access.checkKeys(call.head, 'range', request)) call.fail('permission-denied');\n" +
          '  else api.linearizable(call, readRange);',
      ),
    ],
  },
  {
    id: '103',
    what: 'a follower answers reads of a gateway without asking the leader how far it must be',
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
