/** A member as a process: its flags, start-up, listeners and shutdown. See README.md. */
export { loadConfig, usage } from './config/load-config.js';
export type { NodeConfig } from './config/node-config.js';
export { openFailpoints } from './failpoints/open-failpoints.js';
export { type NodeHooks, startContext } from './start-context.js';
export { ConclaveNode } from './node.js';
export { RejoinLoop } from './rejoin-loop.js';
export { planStart } from './startup/start-member.js';
export { makeSelfSigned } from './config/tls-config.js';
export { isArchiveProcess, runArchiveProcess } from './backup/archive-process.js';
