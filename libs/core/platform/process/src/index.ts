/** Flag parsing, configuration and process lifecycle for every Conclave program. */
export { CommandLine, type FlagSyntax, parseArguments } from './flags/command-line.js';
export {
  type ConfigProblems,
  type ConfigResult,
  configError,
  withoutSecrets,
} from './config/config-result.js';
export {
  type DialFiles,
  dialTlsErrors,
  discoveryUrlErrors,
  httpUrlErrors,
  isHttpUrl,
  listenUrlErrors,
  parseCredentials,
  readDialFiles,
  splitDiscoveryUrls,
  readDialSecrets,
} from './config/dial-flags.js';
export {
  CONSOLE_FLAG,
  type EndpointConfig,
  GRPC_LIMIT_FLAGS,
  JSON_API_FLAG,
  METRICS_FLAG,
  ORIGIN_FLAGS,
  messageBytesMax,
  readEndpointConfig,
} from './config/endpoint-flags.js';
export {
  type FlagName,
  FlagReader,
  type Settings,
  NOT_PROTECTIVE,
  coveredBy,
  defineFlags,
  defineSecurityFlags,
  type ServerFlag,
} from './flags/flag-table.js';
export {
  type CommonFlags,
  type FlagGroup,
  type HelpLevel,
  type ServerHelp,
  otherNames,
  serverHelp,
  wrapWords,
} from './flags/help-text.js';
export {
  type Flag,
  checkValue,
  nearest,
  parseBool,
  parseDurationMs,
  parseTimestamp,
  parseWaitMs,
} from './flags/flag-values.js';
export {
  type DroppedSetting,
  type IgnoredSetting,
  droppedSecuritySettings,
  isTypo,
  prefixedVariables,
} from './flags/ignored-settings.js';
export {
  hasControllingTerminal,
  ignoreHangUpIfDetached,
  isHangUpIgnored,
  stopSignals,
} from './hang-up.js';
export { heartbeat } from './heartbeat.js';
export { SYSTEM_CLOCK, SYSTEM_SCHEDULER, logListening } from './host.js';
export {
  type LogConfig,
  logFlags,
  logFormatArgument,
  readLogConfig,
  withLogFormat,
} from './config/log-flags.js';
export { publicationRefusal } from './config/stack-publication.js';
export { withStackToken } from './config/stack-token.js';
export { CHECK_SETTINGS_VARIABLE, type ProcessLifecycle, earlyLogger } from './lifecycle.js';
export { enableNativeCrc32c } from './native-crc32c.js';
export { parseYamlDocuments, yamlErrorAt } from './config/yaml-documents.js';
export { hardLimits } from './memory/hard-limits.js';
export { anonymousBytes, memoryHost } from './memory/memory-host.js';
export { loadLimit } from './memory/load-limit.js';
export { minimizeMemory } from './memory/minimize-memory.js';
export { SMALL_LIMIT_BYTES, applyMemoryBudget } from './memory/apply-budget.js';
export { MEMORY_LIMIT_FLAG, readMemoryLimit } from './memory/memory-limit.js';
export { runService } from './run-service.js';
export {
  type Environment,
  type ServerFlagTable,
  type SettingsResult,
  findFlag,
  obsoleteFlagWarning,
  readServerSettings,
  showRequest,
} from './flags/server-settings.js';
export {
  type ServiceDefinition,
  loadServiceConfig,
  serviceUsage,
} from './config/service-config.js';
export {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  HAS_CERTIFICATE,
  HAS_PEER_CERTIFICATE,
  LINK_TLS_FLAGS,
  PEER_TLS_FLAGS,
  checkListeners,
  readClientTls,
  readTlsFiles,
  reportTlsSettings,
} from './config/tls-flags.js';
export { loadSocketCalls } from './socket-calls.js';
export {
  CONCLAVE_COMMIT,
  CONCLAVE_VERSION,
  ETCD_VERSION,
  ownVersionText,
  versionText,
} from './version.js';
export {
  NO_TRACING_FLAGS,
  type StartExport,
  type TelemetryExport,
  type TracingFlags,
} from './telemetry-export.js';
export { exitImmediately, isLockedByAnother } from './c-library.js';
export { notifyStatus, statusProbe } from './service-manager.js';
export { isRemovedWithContainer, mountSource } from './mounts.js';
