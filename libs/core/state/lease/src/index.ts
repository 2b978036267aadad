export { attachmentBytes } from './lease.js';
export { Lessor, MAX_TTL_SECONDS } from './lessor.js';
export type { Checkpoint, Leases, Renewal } from './types.js';
