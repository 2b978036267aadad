/** Bootstrap, assembly and peer admission for one member. See README.md. */
export { ALARM_NAMES } from './cluster-log.js';
export {
  type Beginning,
  type FoundingFlags,
  type Identity,
  JOINING,
  foundedWith,
  foundersOf,
  restoredWith,
  swappedFor,
} from './startup/initial-log.js';
export { type KnownMember, judgeAnswer, judgeHello } from './peers/handshake.js';
export type { KnownPeer } from './peers/known-peers.js';
export { Member, type MemberPorts, type MemberSeams, NOT_READY } from './member.js';
export {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  memberOptions,
} from './member-options.js';
export {
  type MemberHome,
  type OpenMemberPorts,
  type OpenedMember,
  bear,
  openMember,
} from './startup/open-member.js';
export { Pulse, type PulseMember } from './poll-loop.js';
export type { PeerNetwork, PeerSide, RemoteCluster } from './peers/peers.js';
