/** Attaches automatic joining to a member's process. See README.md. */
export { attachJoining } from './join-feature.js';
export { RejoinLoop } from './rejoin-loop.js';
