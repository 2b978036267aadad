/** What a running member does for automatic joining. See README.md. */
export { AutoJoin, type AutoJoinHostPorts, attachAutoJoin } from './auto-join.js';
