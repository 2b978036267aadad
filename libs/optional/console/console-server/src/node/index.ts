/** Attaches the console's support to a member's process. */
export { attachConsole, newTrafficCounter } from './console-feature.js';
