/** All mutants, each with what must detect it: a level of the simulator, or unit tests. */
import { UsageError } from '../../command.js';
import { ACCESS_UNIT } from './access.js';
import { ACCIDENTS, ACCIDENTS_UNIT } from './accidents.js';
import { ARCHIVE } from './archive.js';
import { AUTO_JOIN } from './auto-join.js';
import { CLUSTER } from './cluster.js';
import { CONSENSUS, CONSENSUS_UNIT } from './consensus.js';
import { DAMAGE_UNIT } from './damage.js';
import { FAILOVER, FAILOVER_UNIT } from './failover.js';
import { FEED_UNIT } from './feed.js';
import { MEMBERSHIP } from './membership.js';
import type { Mutant } from './mutant.js';
import { PLACEMENT } from './placement.js';
import { READ_CACHE } from './read-cache.js';
import { RECOVERY, RECOVERY_UNIT } from './recovery.js';
import { REGRESSIONS } from './regressions.js';
import { SERVICE_UNIT } from './service.js';
import { FOLLOWER_READS, FOLLOWER_READS_UNIT } from './follower-reads.js';
import { UPGRADE, UPGRADE_UNIT } from './upgrade.js';

export type LeveledMutant = Mutant & { readonly level: string };

const LEVELS = {
  1: [CONSENSUS, FOLLOWER_READS],
  2: [CLUSTER, MEMBERSHIP, READ_CACHE, PLACEMENT, ARCHIVE, AUTO_JOIN, UPGRADE, FAILOVER],
  accidents: [ACCIDENTS, RECOVERY, REGRESSIONS],
  unit: [
    CONSENSUS_UNIT,
    UPGRADE_UNIT,
    ACCIDENTS_UNIT,
    RECOVERY_UNIT,
    FAILOVER_UNIT,
    DAMAGE_UNIT,
    FEED_UNIT,
    ACCESS_UNIT,
    SERVICE_UNIT,
    FOLLOWER_READS_UNIT,
  ],
};

export const MUTANTS: readonly LeveledMutant[] = Object.entries(LEVELS).flatMap(([level, lists]) =>
  lists.flat().map((mutant) => ({ ...mutant, level })),
);

export function findMutant(id: string): LeveledMutant {
  const mutant = MUTANTS.find((one) => one.id === id);
  if (mutant === undefined) throw new UsageError(`no mutant has the ID "${id}"`);
  return mutant;
}
