/** Flag parsing, configuration and process lifecycle for every Conclave program. */
export { CommandLine, type FlagSyntax, parseArguments } from './command-line.js';
export { type ConfigProblems, type ConfigResult, configError } from './config-result.js';
export { type DialFiles, readDialFiles, readDialSecrets } from './dial-secrets.js';
export {
  CONSOLE_FLAG,
  type EndpointConfig,
  GRPC_LIMIT_FLAGS,
  JSON_API_FLAG,
  METRICS_FLAG,
  ORIGIN_FLAGS,
  readEndpointConfig,
} from './endpoint-flags.js';
export { type FlagName, FlagReader, type Settings } from './flag-reader.js';
export { type ServerFlag, defineFlags, formatFlagHelp } from './flag-table.js';
export {
  type Flag,
  checkValue,
  nearest,
  parseBool,
  parseDurationMs,
  parseWaitMs,
} from './flag-values.js';
export { SYSTEM_CLOCK, SYSTEM_SCHEDULER, logListening } from './host.js';
export {
  type LogConfig,
  logFlags,
  logFormatArgument,
  readLogConfig,
  withLogFormat,
} from './log-flags.js';
export type { Life } from './process-life.js';
export { runService } from './run-service.js';
export {
  type Environment,
  type ServerFlagTable,
  type SettingsResult,
  findFlag,
  obsoleteFlagWarning,
  readServerSettings,
} from './server-settings.js';
export { type ServiceDefinition, loadServiceConfig, serviceUsage } from './service-config.js';
export {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  LINK_TLS_FLAGS,
  PEER_TLS_FLAGS,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from './tls-flags.js';
export { httpUrlErrors, isHttpUrl, listenUrlErrors, parseCredentials } from './url-flags.js';
export { CONCLAVE_VERSION, ETCD_VERSION, ownVersionText, versionText } from './version.js';
