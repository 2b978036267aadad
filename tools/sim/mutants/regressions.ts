/**
 * Bugs for which accident scenarios were saved. A change of timing can make such a scenario pass
 * without reaching its situation, and the mutant then survives.
 */
import type { Mutant } from './mutant.js';

const REPLICA = 'libs/core/server/replica/src/replica.ts';
const FORK_GUARD = 'libs/core/server/replica/src/timeline/fork-guard.ts';
const MEMBER = 'libs/core/server/member/src';
const ADMISSION = 'libs/optional/auto-join/admission/src/admission.ts';
const RECOVERY = 'libs/core/server/recovery/src';
const SIMULATOR = 'libs/test-support/sim/src/cluster/accidents';

export const REGRESSIONS: Mutant[] = [
  {
    id: '240',
    what: 'a cluster with another timeline replaces abandoned data',
    scripts: ['accidents-another-timeline-replaces-abandoned-data'],
    file: ADMISSION,
    find: 'this.#ports.replica.timeline.lacks(committed)',
    replace: 'false',
  },
  {
    id: '241',
    what: 'a forked timeline is ignored if it has a lower number',
    scripts: ['accidents-returning-cluster-misses-its-restored-copy'],
    file: 'libs/optional/backups/archive/src/latest-timeline.ts',
    find: ' || other.parentId === own.id',
    replace: '',
  },
  {
    id: '400',
    what: 'a candidate that is not a member receives no position',
    scripts: ['accidents-added-members-meet-an-older-quorum'],
    file: FORK_GUARD,
    find: 'if (this.#isUnverifiable(from, message, stamp)) {',
    replace: 'if (false) {',
    also: [
      {
        file: REPLICA,
        find: 'needsResponse = this.leaderId === 0n',
        replace: 'needsResponse = false',
      },
    ],
  },
  {
    id: '401',
    what: 'followers do not compare their positions',
    scripts: ['accidents-followers-of-two-copies-of-a-leader'],
    file: REPLICA,
    find: 'this.#sendNotices(nowMs)',
    replace: 'if (this.leaderId === 0n) this.#sendNotices(nowMs)',
  },
  {
    id: '402',
    what: 'a learner without a leader does not compare its position',
    scripts: ['accidents-learner-of-a-lost-timeline'],
    file: REPLICA,
    find: 'this.#sendNotices(nowMs)',
    replace: 'if (this.leaderId !== 0n) this.#sendNotices(nowMs)',
  },
  {
    id: '407',
    what: 'an unknown member is queried only after all known peers',
    scripts: ['accidents-no-peer-knows-a-forked-member'],
    file: `${MEMBER}/peers/peers.ts`,
    find: '(unknownUrls.length > 0 ? [i, -unknownUrls.length] : i)',
    replace: 'i',
  },
  {
    id: '408',
    what: 'the clone of a waiting member takes its ID',
    scripts: ['accidents-clone-of-a-waiting-member'],
    file: 'libs/core/server/recovery/src/member/decide-bootstrap.ts',
    find: 'atUrls.length > 0 ? atUrls : members;',
    replace: 'members;',
  },
  {
    id: '409',
    what: 'the successor of a member also displaces another member',
    scripts: ['accidents-one-replacement-removes-two-members'],
    file: ADMISSION,
    find: 'isSuccessor === true || this.#replacementId',
    replace: 'this.#replacementId',
  },
  {
    id: '411',
    what: 'doctor does not mention entries that the cluster will overwrite',
    scripts: ['accidents-advice-write-looks-uncommitted'],
    file: `${RECOVERY}/operator/recovery-plan.ts`,
    find: 'notes.push(...uncommittedNotes(situation));',
    replace: '',
  },
  {
    id: '412',
    what: 'the operator does not copy a directory from another host',
    scripts: ['accidents-advice-directory-on-another-host'],
    file: `${SIMULATOR}/recovery/step-runner.ts`,
    find: 'this.#fetchDirectory(server, step.member.dataDir);',
    replace: ';',
  },
  {
    id: '413',
    what: 'the checker does not count two leaders of one term as a fork',
    scripts: ['accidents-two-leaders-of-one-term'],
    file: `${SIMULATOR}/accident-checker.ts`,
    find: 'haveRivalLeaders(server, peer) ||',
    replace: '',
  },
  {
    id: '414',
    what: 'the checker expects two leaders of one term to start at the same index',
    scripts: ['accidents-two-leaders-start-at-different-indexes'],
    file: `${SIMULATOR}/accident-checker.ts`,
    find: 'a.index < b.end && b.index < a.end',
    replace: 'a.index === b.index',
  },
];
