export { persistAddresses } from './address-file.js';
export { type Beat, SharedBeats, startBeat } from './beat.js';
export { MuxServer, MuxClient, type MuxClientEvents } from '@conclave/call-mux';
export { type LinkPorts } from './dialer.js';
export { FrameSocket, type FrameSocketEvents, SOCKET_LIMITS } from './frame-socket.js';
export { readClientHello, refusal } from './handshake.js';
export { gatewayDial } from './gateway-dial.js';
export { type DialTarget, dialTarget } from './link-url.js';
export { LinkHost, type LinkHostPorts } from './link-host.js';
export { type LinkPath, LinkServer, type LinkServerPorts } from './link-server.js';
export { MemberLinks } from './member-links.js';
export { DEFAULT_LINK_OPTIONS, type LinkOptions } from './options.js';
export { PeerAddresses } from './peer-addresses.js';
export { type PeerEvents, PeerLinks, type PeerLinksPorts } from './peer-links.js';
export {
  type SnapshotAcceptor,
  SnapshotLinks,
  type SnapshotReceiverEvents,
  type SnapshotSenderEvents,
  type SnapshotStreamReceiver,
  type SnapshotStreamSender,
} from './snapshot-links.js';
