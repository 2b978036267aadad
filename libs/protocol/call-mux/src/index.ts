export { Backoff } from './backoff.js';
export { CallAnswerer } from './mux-server.js';
export { CallOpener, type CallOpenerEvents } from './mux-client.js';
export type { FrameSocketEvents, MessageSocket, SocketEnd } from './message-socket.js';
export type { CallsOptions, CallsPorts } from './options.js';
export { readFrames } from './read-frames.js';
