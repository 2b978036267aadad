// Deliberate bugs. The simulator must detect each within its `limit` of seeds, and `draw` selects
// scenarios that are likely to expose it.
import { ARCHIVE } from './archive.mjs';
import { AUTO_JOIN } from './auto-join.mjs';
import { CALL_MUX } from './call-mux.mjs';
import { CLUSTER } from './cluster.mjs';
import { CONSENSUS } from './consensus.mjs';
import { MEMBERSHIP } from './membership.mjs';
import { PLACEMENT } from './placement.mjs';
import { QUOTA_MUTANTS } from './quotas.mjs';
import { READ_CACHE } from './read-cache.mjs';
import { SHARED_WATCHES } from './shared-watches.mjs';

const atLevel = (level, ...lists) => lists.flat().map((mutant) => ({ ...mutant, level }));

export const MUTANTS = [
  ...atLevel('1', CONSENSUS),
  ...atLevel(
    '2',
    CLUSTER,
    MEMBERSHIP,
    CALL_MUX,
    SHARED_WATCHES,
    READ_CACHE,
    PLACEMENT,
    QUOTA_MUTANTS,
    ARCHIVE,
    AUTO_JOIN,
  ),
];
