/** Attaches automatic joining to a member's process. See README.md. */
export { JOIN_AT_STARTUP, attachJoining } from './join-feature.js';
export { RejoinLoop } from './rejoin-loop.js';
