/** All mutants, each with what must detect it: a level of the simulator, or unit tests. */
import { UsageError } from '../../command.js';
import { ACCESS_UNIT } from './access.js';
import { ACCIDENTS, ACCIDENTS_UNIT } from './accidents.js';
import { ARCHIVE } from './archive.js';
import { AUTO_JOIN } from './auto-join.js';
import { CALL_MUX } from './call-mux.js';
import { CLUSTER } from './cluster.js';
import { CONSENSUS } from './consensus.js';
import { FAILOVER, FAILOVER_UNIT } from './failover.js';
import { FIXED_SIZES } from './fixed-sizes.js';
import { FEED_UNIT } from './feed.js';
import { MEMBERSHIP } from './membership.js';
import type { Mutant } from './mutant.js';
import { PLACEMENT } from './placement.js';
import { POLLING_UNIT } from './polling.js';
import { QUOTA_MUTANTS } from './quotas.js';
import { READ_CACHE } from './read-cache.js';
import { RECOVERY, RECOVERY_UNIT } from './recovery.js';
import { REGRESSIONS } from './regressions.js';
import { SERVICE_UNIT } from './service.js';
import { SLOW_HOSTS, SLOW_HOSTS_UNIT } from './slow-hosts.js';
import { SHARED_WATCHES } from './shared-watches.js';
import { UNIT } from './unit.js';
import { UPGRADE, UPGRADE_UNIT } from './upgrade.js';

export type LeveledMutant = Mutant & { readonly level: string };

const LEVELS = {
  1: [CONSENSUS, SLOW_HOSTS],
  2: [
    CLUSTER,
    MEMBERSHIP,
    CALL_MUX,
    SHARED_WATCHES,
    READ_CACHE,
    PLACEMENT,
    QUOTA_MUTANTS,
    ARCHIVE,
    AUTO_JOIN,
    UPGRADE,
    FAILOVER,
  ],
  accidents: [ACCIDENTS, RECOVERY, REGRESSIONS],
  unit: [
    UNIT,
    UPGRADE_UNIT,
    ACCIDENTS_UNIT,
    RECOVERY_UNIT,
    FAILOVER_UNIT,
    FEED_UNIT,
    ACCESS_UNIT,
    POLLING_UNIT,
    SERVICE_UNIT,
    FIXED_SIZES,
    SLOW_HOSTS_UNIT,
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
