export { Backoff } from './backoff.js';
export { CallAnswerer } from './call-answerer.js';
export { CallOpener, type CallOpenerEvents } from './call-opener.js';
export type { FrameSocketEvents, MessageSocket, SocketEnd } from './message-socket.js';
export type { CallsOptions, CallsPorts } from './options.js';
export { readFrames } from './read-frames.js';
