/** Mutants of the protections against forks and empty starts. The accident scenarios detect them. */
import type { Mutant } from './mutant.js';

const TIMELINE = 'libs/core/server/replica/src/timeline';
const MEMBER = 'libs/core/server/member/src';
const ARCHIVE = 'libs/optional/backups/archive/src';

/** With this salt, all volumes are missing, and one returns after the restore. */
const ONE_VOLUME_RETURNS = [{ atMs: 6_000, kind: 'unmount', salt: 18 }];

function draw(kinds: string[], override = {}): object {
  return { kinds, override: { members: 3, isMild: false, writeChance: 1, ...override } };
}

export const ACCIDENTS: Mutant[] = [
  {
    id: '230',
    what: 'a member processes the messages of a peer whose timeline has forked',
    limit: 150,
    draw: draw(['revert'], { backup: 'none' }),
    file: `${TIMELINE}/fork-guard.ts`,
    find: 'this.#log.conflictsWith(stamp.committed) || this.#differs(message, stamp);',
    replace: 'false;',
  },
  {
    id: '231',
    what: 'an old volume that rejects the members of a restored cluster makes them exit',
    limit: 20,
    draw: draw(['unmount'], {
      bootstrap: 'auto-join',
      backup: 'restore-from',
      faults: ONE_VOLUME_RETURNS,
    }),
    file: `${MEMBER}/peers/peers.ts`,
    find: 'replica?.timeline.explainsRejection(to, stamp, code) === true',
    replace: 'replica?.leaderId === 0n && replica.timeline.explainsRejection(to, stamp, code)',
  },
  {
    id: '232',
    what: 'an uncommitted entry of an earlier term counts as a fork',
    limit: 150,
    draw: draw(['partition', 'crash'], { backup: 'none' }),
    file: `${TIMELINE}/log-epochs.ts`,
    find: 'if (index > commit) return isOtherEpoch && term === ownTerm;',
    replace: '',
  },
  {
    id: '233',
    what: 'an empty cluster starts beside its backup',
    limit: 60,
    draw: draw(['wipe'], { bootstrap: 'auto-join', backup: 'backup-url' }),
    file: 'libs/core/server/recovery/src/member/choose-source.ts',
    find: 'isBackupUsed && restore?.isBackupUrl !== true',
    replace: 'false',
  },
  {
    id: '234',
    what: 'a restore uses the newest timeline, although an older one has continued',
    limit: 150,
    draw: draw(['unmount'], { members: 1, bootstrap: 'auto-join', backup: 'restore-from' }),
    file: `${ARCHIVE}/latest-timeline.ts`,
    find: 'if (lacking.length === 0) return',
    replace: 'return',
  },
  {
    id: '235',
    what: 'a member joins any cluster that reaches its address',
    limit: 60,
    draw: draw(['reuse-address'], { bootstrap: 'auto-join', backup: 'none' }),
    file: 'libs/core/server/recovery/src/member/decide-auto-join.ts',
    find: "reply.type !== 'member' || namedClusters.includes(reply.clusterId)",
    replace: 'true',
  },
  {
    id: '236',
    what: '--force-new-cluster acts at every start',
    limit: 30,
    draw: draw(['force'], { backup: 'none' }),
    file: 'libs/core/server/recovery/src/member/decide-force.ts',
    find: "return outcome === 'done' ? 'done' : 'refused';",
    replace: "return outcome === 'done' ? null : 'refused';",
  },
  {
    id: '237',
    what: '--force-new-cluster acts against a quorum that it can reach',
    limit: 60,
    draw: draw(['force'], { backup: 'none' }),
    file: 'libs/core/server/recovery/src/member/decide-force.ts',
    find: 'checkForce(facts, self, contents, []);',
    replace: 'null;',
  },
  {
    id: '238',
    what: 'new members bootstrap before the cluster can publish to its recreated token',
    limit: 60,
    draw: draw(['reset-discovery'], { members: 1, bootstrap: 'discovery', backup: 'none' }),
    file: 'libs/core/server/recovery/src/member/decide-bootstrap.ts',
    find: 'listenedMs < ANNOUNCEMENT_WAIT_MS',
    replace: 'false',
  },
];

/** These need rare timing, which directed tests and regression scripts have. */
export const ACCIDENTS_UNIT: Mutant[] = [
  {
    id: '239a',
    what: 'timelines without an epoch are not told apart',
    tests: 'replica/src/timeline/',
    file: `${TIMELINE}/log-epochs.ts`,
    find: 'id === 0 ? this.#provisional.idAt(index) : id',
    replace: 'id',
  },
  {
    id: '239b',
    what: 'the entries of --force-new-cluster continue the epoch of the previous leader',
    tests: 'member/src/startup/sole-voter',
    file: 'libs/core/server/member/src/startup/sole-voter.ts',
    find: 'if (epochId !== null) add(epochEntryData(epochId));',
    replace: '',
  },
  {
    id: '242',
    what: 'a leader keeps uploading to a timeline that its clone has continued',
    tests: 'sim/src/cluster/archive/restores',
    file: `${ARCHIVE}/upload/timeline-check.ts`,
    find: 'if (this.#isOvertaken) this.#overtaken();',
    replace: '',
  },
  {
    id: '242a',
    what: 'a restore applies a segment that continues another log',
    tests: 'sim/src/cluster/archive/restores',
    file: `${ARCHIVE}/restore/forks.ts`,
    find: 'if (own?.index !== last.index) return true;',
    replace: 'return true;',
  },
];
