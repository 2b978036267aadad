// Level 2 mutants: automatic joining.
import { patch } from './patch.mjs';

const JOIN = 'libs/server/member/src/join';

function draw(kinds, autoJoin = {}) {
  return {
    autoJoin: true,
    durationMsMax: 30_000,
    kinds,
    override: { members: 3, autoJoin: { losesQuorum: false, misdirectChance: 0, ...autoJoin } },
  };
}

export const AUTO_JOIN = [
  {
    id: '170',
    what: 'a majority of empty members bootstraps a cluster',
    limit: 20,
    draw: draw(['erase-majority'], { losesQuorum: true }),
    patches: [
      patch(
        `${JOIN}/bootstrap-rule.ts`,
        'if (obstacles.length === 0) return members;',
        `if (members.length > obstacles.length) {
          const all = initialMembers.map((m) => ({ ...m, incarnation: 1n }));
          return all.map((m) => members.find(({ id }) => id === m.id) ?? m);
        }`,
      ),
    ],
  },
  {
    id: '171',
    what: 'an empty member that responds at the URL of another member counts twice',
    limit: 40,
    draw: draw(['erase-majority'], { losesQuorum: true, misdirectChance: 0.6 }),
    patches: [patch(`${JOIN}/bootstrap-rule.ts`, ' || other.memberId !== id', '')],
  },
  {
    id: '172',
    what: 'a wiped member rejoins under its old ID',
    limit: 10,
    draw: draw(['erase']),
    patches: [
      patch(
        `${JOIN}/admission.ts`,
        "predecessor?.name === '' && this.#isUnusedLearner(predecessor)",
        'predecessor !== null',
      ),
    ],
  },
  {
    id: '173',
    what: 'a disk that was rolled back to before the bootstrap adopts the decision again',
    limit: 20,
    draw: draw(['rewind']),
    patches: [patch(`${JOIN}/joiner.ts`, 'hasRun(replies, this.#incarnation)', 'false')],
  },
  {
    id: '174',
    what: 'a new process displaces a running member that has the same name',
    limit: 10,
    draw: draw(['impostor']),
    patches: [
      patch(`${JOIN}/join-rule.ts`, 'isRunning ? stillRunning(predecessor) : null', 'null'),
      patch(`${JOIN}/admission.ts`, 'this.#checkDead(predecessor) ?? ', ''),
    ],
  },
  {
    id: '175',
    what: 'a replacement stays a learner',
    limit: 10,
    draw: draw(['erase']),
    patches: [patch(`${JOIN}/auto-join.ts`, '    this.#requestPromotion();\n', '')],
  },
  {
    id: '176',
    what: 'a wiped member votes under its old identity, and only lost writes are checked',
    limit: 20,
    draw: draw(['wipe']),
    patches: [
      patch(
        `${JOIN}/joiner.ts`,
        'if (hasRun(replies, this.#incarnation)) this.#renewIncarnation();',
        `const initial = replies.flatMap(({ reply }) => reply.decision?.members ?? []);
        const old = initial.find((m) => sharesUrl(m.peerURLs, this.#options.peerURLs));
        const isLeaderless = typeof findLeader(replies) === 'string';
        if (old && isLeaderless) this.#record = newJoinRecord(old.incarnation);`,
      ),
      patch(
        'libs/test-support/sim/src/cluster/auto-join/join-checker.ts',
        ' || this.#ran.has(memberId)',
        '',
      ),
    ],
  },
];
