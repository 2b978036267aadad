/** What every program does with its process. Start at README.md. */
export { type ArgumentsRead, type FlagFault, flagFault, readArguments } from './arguments.js';
export { CommandLine, type FlagSyntax, parseArguments } from './command-line.js';
export { type DialFiles, readDialSecrets } from './dial-secrets.js';
export { type FlagName, FlagReader, type Settings } from './flag-reader.js';
export {
  type Flag,
  type FlagType,
  checkValue,
  flagHelp,
  nearest,
  parseBool,
  parseDurationMs,
  parseWaitMs,
} from './flag-values.js';
export {
  LOG_FLAGS,
  type LogConfig,
  logFormatArgument,
  readLogConfig,
  withLogFormat,
} from './log-flags.js';
export type { Life } from './process-life.js';
export { runService } from './run-service.js';
export { type ServiceFlags, loadServiceConfig, serviceUsage } from './service-flags.js';
export {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  LINK_TLS_FLAGS,
  PEER_TLS_FLAGS,
  type Told,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from './tls-flags.js';
export { CONCLAVE_VERSION, ETCD_VERSION, ownVersionText, versionText } from './version.js';
