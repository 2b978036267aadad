/** Level 2 mutants: automatic joining. */
import type { Mutant } from './mutant.js';

const JOIN = 'libs/optional/auto-join/admission/src';
const STARTUP = 'libs/core/server/member/src/startup';
const DECISION = 'libs/core/server/recovery/src/member/decide-auto-join.ts';
const BOOTSTRAP = 'libs/core/server/recovery/src/member/decide-bootstrap.ts';

function draw(kinds: string[], autoJoin = {}): object {
  return {
    autoJoin: true,
    durationMsMax: 30_000,
    kinds,
    override: { members: 3, autoJoin: { losesQuorum: false, misdirectChance: 0, ...autoJoin } },
  };
}

export const AUTO_JOIN: Mutant[] = [
  {
    id: '170',
    what: 'a majority of empty members bootstraps a cluster',
    limit: 20,
    draw: draw(['erase-majority'], { losesQuorum: true }),
    file: BOOTSTRAP,
    find: 'if (obstacles.length === 0) return members;',
    replace: `if (members.length > obstacles.length) {
          const all = initial.map((m) => ({ ...m, incarnation: 1n }));
          return all.map((m) => members.find(({ id }) => id === m.id) ?? m);
        }`,
  },
  {
    id: '171',
    what: 'an empty member that responds at the URL of another member counts twice',
    limit: 40,
    draw: draw(['erase-majority'], { losesQuorum: true, misdirectChance: 0.6 }),
    file: BOOTSTRAP,
    find: ' || other.memberId !== id',
    replace: '',
  },
  {
    id: '172',
    what: 'a wiped member rejoins under its old ID',
    limit: 10,
    draw: draw(['erase']),
    file: `${JOIN}/admission.ts`,
    find: "predecessor?.name === '' && this.#isUnusedLearner(predecessor)",
    replace: 'predecessor !== null',
  },
  {
    id: '173',
    what: 'a disk that was reverted to before the bootstrap adopts the decision again',
    limit: 20,
    draw: draw(['rewind']),
    file: `${STARTUP}/startup.ts`,
    find: 'observer.facts.contacts?.some(hasRun)',
    replace: 'false',
  },
  {
    id: '174',
    what: 'a new process displaces a running member that has the same name',
    limit: 10,
    draw: draw(['impostor']),
    file: DECISION,
    find: 'statusesOf(replies).some(seesPredecessor)',
    replace: 'false',
    also: [
      { file: `${JOIN}/admission.ts`, find: 'this.#checkDead(predecessor) ?? ', replace: '' },
      { file: `${JOIN}/admission.ts`, find: "replica.isConnected(id) ? 'dropped' : ", replace: '' },
    ],
  },
  {
    id: '176',
    what: 'a wiped member votes under its old identity, and only lost writes are checked',
    limit: 20,
    draw: draw(['wipe']),
    file: `${STARTUP}/startup.ts`,
    find: 'if (observer.facts.contacts?.some(hasRun)) this.#renewIncarnation();',
    replace: `const replies = (observer.facts.contacts ?? []).map(({ reply }) => reply);
        const initial = replies.flatMap((reply) => reply.decision?.members ?? []);
        const old = initial.find((m) => m.peerURLs[0] === this.#flags.advertisePeerURLs[0]);
        const isLeaderless = !replies.some((reply) => reply.isLeader);
        if (old && isLeaderless) observer.joinRecord = newJoinRecord(old.incarnation);`,
    also: [
      {
        file: 'libs/test-support/sim/src/cluster/auto-join/join-checker.ts',
        find: ' || this.#ran.has(memberId)',
        replace: '',
      },
    ],
  },
];
