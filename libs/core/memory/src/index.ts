/** All accounting of a server's memory. The README describes the design. */
export { type Cache, CacheMap, Caches } from './caches.js';
export { type Charge, ClientBudget, type Evictable } from './client-budget.js';
export {
  type Footprint,
  type LoadLimit,
  MAP_ENTRY_BYTES,
  type MemoryCapacity,
  STRING_BYTES,
  TYPED_ARRAY,
  type Tally,
  UNLIMITED_MEMORY,
  memoryShare,
  residentBytes,
} from './footprint.js';
export { type Allowance, MemoryLedger } from './ledger.js';
export {
  type MemoryHost,
  type MemoryPlan,
  STATE_SHARE_MAX,
  backstopBytes,
  fixedMemory,
  gatewayPlan,
  memberPlan,
} from './plan.js';
export { DEFAULT_MESSAGE_BYTES } from './request-ticket.js';
export {
  type BudgetHolder,
  type EvictionReason,
  RESPONSE_MEMORY_EXHAUSTED,
  STALLED_READER,
  RESPONSE_NOT_SENT,
  ResponseBudget,
} from './response-budget.js';
export {
  type GatewayBudget,
  type HeapBudget,
  type MemberBudget,
  type MemoryLimit,
  gatewayBudget,
  memberBudget,
} from './sizes.js';
export {
  MEMORY_WARNING_RATIO,
  type MemoryBudgetName,
  MemoryGauge,
  type MemoryUsage,
} from './usage.js';
