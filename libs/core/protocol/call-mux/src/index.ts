export { MuxServer } from './mux-server.js';
export { MuxClient, type MuxClientEvents } from './mux-client.js';
export type { FrameSocketEvents, MessageSocket, SocketEnd } from './message-socket.js';
export type { CallsOptions, CallsPorts } from './options.js';
export { readFrames } from './read-frames.js';
