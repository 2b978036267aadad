/** Bootstrap, assembly and peer admission for one member. See README.md. */
export { ALARM_NAMES, membershipChanges } from './cluster-log.js';
export {
  type InitialLog,
  JOINING_LOG,
  newClusterLog,
  resolveInitialMembers,
  restoredLog,
} from './startup/initial-log.js';
export type { Done, OwnRegistration, StartupDisk, StartupPorts } from './startup/ports.js';
export { type StartedMember, Startup } from './startup/startup.js';
export { type KnownMember, validateHelloResponse, validateHello } from './peers/handshake.js';
export {
  Member,
  type MemberAttachment,
  type MemberPorts,
  type MemberTestHooks,
  NOT_READY,
} from './member.js';
export {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  WRITE_BYTES_MAX,
  memberOptions,
} from './member-options.js';
export {
  type MemberDirectory,
  type OpenedMember,
  bootstrapMember,
  openMember,
} from './startup/open-member.js';
export type { PeerNetwork, PeerNetworkEvents } from './peers/peers.js';
export { createBackups } from './snapshots/backup-service.js';
export { Presence, type PresenceHostPorts, attachPresence } from './join/presence.js';
export { WaitLog } from './join/wait-log.js';
export { acknowledgedIn, readAcknowledged } from './peers/watermark-store.js';
export type { VerifyData } from './damage-monitor.js';
export { PEER_FILES } from './peers/peer-files.js';
