/** What is to be said of a cluster by the facts. Start at README.md. */
export {
  type ClientRow,
  type PrefixRow,
  type TopLook,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
  toTenth,
} from './busiest.js';
export { type Risk, changeFault, leadFault, promotionRisk, removalRisk } from './change-risk.js';
export { type Space, isShortOfSpace, lastBackupOf, spaceOf } from './check-state.js';
export { cureParts } from './cure-parts.js';
export {
  type Backup,
  type ClusterFacts,
  type Finding,
  type Level,
  type MemberFacts,
  type PrefixFacts,
  type Seen,
  byName,
  nameOf,
} from './facts.js';
export { LEVELS, findingsOf, levelLabel, writeOutageOf } from './findings.js';
export { MetricsText } from './metrics-text.js';
export { type NewcomerState, newcomerState } from './newcomer.js';
export { newcomerOf, replaceFault } from './replace-check.js';
export { isThere, lagOf, leads } from './standing.js';
export { type Start, joiningText, restoringLines, startingLines } from './starting-text.js';
export { type Restart, type RestartEvidence, restartOf, survivalOf } from './survival.js';
export { type Cause, type Wait, type WhySlow, whySlow } from './why-slow.js';
export { listOf, plural } from './wording.js';
