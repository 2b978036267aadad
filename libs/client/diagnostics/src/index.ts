/** Health checks and operational advice. See README.md. */
export {
  type ClientRow,
  type MemberTopSample,
  type PrefixRow,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
  roundToTenth,
} from './busiest.js';
export {
  type MembershipRisk,
  findReplacement,
  leadershipBlocker,
  membershipChangeBlocker,
  promotionRisk,
  removalRisk,
  replacementBlocker,
} from './change-risk.js';
export {
  type ContinuousBackup,
  continuousBackup,
  latestBackup,
  verifiedText,
} from './check-backups.js';
export { reportsOverload } from './check-overload.js';
export { highestQuotaUsage, isLowOnSpace, spaceRemedy } from './check-state.js';
export {
  LEVELS,
  describeInterruptions,
  describeWriteOutage,
  diagnoseCluster,
  levelLabel,
} from './findings.js';
export {
  type BackupFacts,
  CODES,
  type ClusterFacts,
  type Diagnosis,
  type EndpointFacts,
  type Finding,
  type FindingLevel,
  type GatewayFacts,
  type SilentEndpoint,
  type MemberFacts,
  type MemberStatusFacts,
  type PrefixFacts,
  compareMemberNames,
  memberDisplayName,
} from './facts.js';
export { type DiscoveryState, discoveryState, discoveryText } from './discovery-state.js';
export { type GatewayRow, gatewayRelease, gatewayRows } from './gateway-rows.js';
export { acceptsIgnoredSettings } from './check-settings.js';
export { MetricsText, type SeriesName, type SeriesPrefix } from './metrics-text.js';
export {
  type LearnerProgress,
  applyLag,
  hasVisibleLeader,
  isMemberUp,
  learnerProgress,
  parseStatusErrors,
  reportsLeadership,
} from './member-state.js';
export {
  type PrefixQuota,
  type QuotaMeter,
  mergeQuotas,
  meterText,
  priorityName,
  quotaWarnings,
} from './prefix-quotas.js';
export { surveyFindings } from './recovery/survey-findings.js';
export { joinEnvironment, otherFlagsText, startCommandLines } from './start-commands.js';
export { type RestartEvidence, assessRestart, faultTolerance } from './fault-tolerance.js';
export { type LatencyCause, type SlowCallExplanation, explainSlowCall } from './slow-call.js';
export {
  UPGRADE_METRICS,
  commitOf,
  releaseText,
  type UpgradeStatus,
  enablesText,
  finalizationText,
  downgradeText,
  supportedFeature,
  upgradeStatus,
} from './upgrade.js';
export { exampleUrl, plaintextPeerWarning } from './url-schemes.js';
export { formatBinaryBytes, listOf, plural } from './wording.js';
export { changeBlocker, hasCorruption, lacksQuorum } from './check-quorum.js';
export {
  ACCESS_RETURNS,
  RENEW_CERTIFICATES,
  RESTART_CLIENTS,
  restoreBackup,
  saveSnapshot,
} from './advice/actions.js';
export { type Advice, adviceText, renderAdvice } from './advice/advice.js';
export {
  KUBEADM,
  KUBEADM_MANIFESTS,
  PROCESS,
  SYSTEMD,
  SYSTEMD_UNIT,
  type ServiceCommands,
  type Target,
  composeCommands,
  helmCommands,
  word,
} from './advice/service-commands.js';
