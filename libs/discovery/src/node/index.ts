/** The parts of discovery that run inside `conclave-node`. */
export { attachDiscovery } from './attach-discovery.js';
export { findMembers } from './discover-members.js';
