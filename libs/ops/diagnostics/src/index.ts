/** Health checks and operational advice. See README.md. */
export {
  type ClientRow,
  type PrefixRow,
  type MemberTopSample,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
  roundToTenth,
} from './busiest.js';
export {
  type MembershipRisk,
  membershipChangeBlocker,
  leadershipBlocker,
  promotionRisk,
  removalRisk,
} from './change-risk.js';
export { type ContinuousBackup, continuousBackup, latestBackup } from './check-backups.js';
export { type QuotaUsage, isLowOnSpace, highestQuotaUsage } from './check-state.js';
export { splitAdvice } from './advice-parts.js';
export {
  type BackupFacts,
  type ClusterFacts,
  type EndpointFacts,
  type Finding,
  type FindingLevel,
  type MemberFacts,
  type PrefixFacts,
  type MemberStatusFacts,
  compareMemberNames,
  memberDisplayName,
} from './facts.js';
export { LEVELS, diagnoseCluster, levelLabel, describeWriteOutage } from './findings.js';
export { MetricsText } from './metrics-text.js';
export { type LearnerProgress, learnerProgress } from './learner-progress.js';
export {
  type PrefixQuota,
  type QuotaMeter,
  mergeQuotas,
  priorityName,
  quotaWarnings,
  meterText,
} from './prefix-quotas.js';
export { findReplacement, replacementBlocker } from './replace-check.js';
export { isMemberUp, applyLag, reportsLeadership } from './member-state.js';
export {
  type MemberStartOptions,
  joinEnvironment,
  restoreCommandLines,
  startCommandLines,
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
export { formatBinaryBytes, listOf, plural } from './wording.js';
