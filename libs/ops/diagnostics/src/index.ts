/** Health checks and operational advice. See README.md. */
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
export {
  type MembershipRisk,
  membershipChangeBlocker,
  leadershipBlocker,
  promotionRisk,
  removalRisk,
} from './change-risk.js';
export { type QuotaUsage, isShortOfSpace, latestBackup, highestQuotaUsage } from './check-state.js';
export { splitAdvice } from './advice-parts.js';
export {
  type BackupFacts,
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
export { type LearnerProgress, newcomerState } from './learner-progress.js';
export { newcomerOf, replaceFault } from './replace-check.js';
export { isMemberUp, applyLag, reportsLeadership } from './member-state.js';
export {
  type MemberStartOptions,
  joiningText,
  restoreCommandLines,
  startingLines,
} from './start-commands.js';
export {
  type RestartVerdict,
  type RestartEvidence,
  assessRestart,
  faultTolerance,
} from './fault-tolerance.js';
export {
  type LatencyCause,
  type LatencyPhase,
  type SlowCallExplanation,
  explainSlowCall,
} from './slow-call.js';
export { listOf, plural } from './wording.js';
