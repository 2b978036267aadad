export { PeerAddresses, persistAddresses } from './peer-addresses.js';
export { type Beat, SharedBeats, startBeat } from './beat.js';
export { FrameSocket, SOCKET_LIMITS } from './frame-socket.js';
export { readClientHello, refusal } from './handshake.js';
export { Dialer, type LinkPorts, dialTarget } from './dialer.js';
export { certificatesNotice, gatewayTlsError } from './certificates-notice.js';
export { Notice, type NoticeFields, notifier } from './gateway-notices.js';
export { LinkHost } from './link-host.js';
export { type GatewayProof, LinkServer } from './link-server.js';
export { MemberLinks } from './member-links.js';
export type { MemberSettings } from './member-settings.js';
export { DEFAULT_LINK_OPTIONS, LINK_CALLS_PORTS, type LinkOptions } from './options.js';
export { PeerLinks } from './peer-links.js';
export { SnapshotLinks } from './snapshot-links.js';
export { whenDrained } from './drain.js';
export {
  COMMIT_HEADER,
  LINK_VERSION_HEADER,
  LINK_VERSION_MAX,
  RELEASE_HEADER,
  isOlderVersion,
  negotiatedVersion,
} from './link-version.js';
