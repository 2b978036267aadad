/** Validation of `RaftConfig`, and the limits that are not configurable. */
import { assert, assertLe, assertLt } from '@conclave/base';
import type { RaftConfig } from './types.js';

/** Maximum pending read requests, on a leader or on a follower. */
export const READS_WAITING_MAX = 10_000;

/** Maximum entries in one proposal. */
export const PROPOSAL_ENTRIES_MAX = 10_000;

/** Maximum size of the entries in a probe, which is repeated until the peer responds. */
export const PROBE_BYTES_MAX = 4 * 1024;

/** Limit on committed entries that are being applied, as a multiple of `committedBytesMax`. */
export const APPLYING_FACTOR = 2;

/** Limit on unapplied entries in memory beyond the cache, as a multiple of `committedBytesMax`. */
const UNAPPLIED_FACTOR = 8;

/** Above this size of the entries in memory, committed entries are evicted before they are applied. */
export function memoryBytesMax({ cacheBytesMax, committedBytesMax }: RaftConfig): number {
  return cacheBytesMax + UNAPPLIED_FACTOR * committedBytesMax;
}

/** The configuration is not external input, so an invalid one is a programming error. */
export function assertConfig(config: RaftConfig): void {
  assert(Number.isSafeInteger(config.slot) && config.slot > 0, 'RaftConfig: slot is positive');
  assertLe(1, config.heartbeatTicks, 'RaftConfig: heartbeatTicks');
  assertLt(config.heartbeatTicks, config.electionTicks, 'RaftConfig: heartbeat < election');
  assertLe(1, config.messageBytesMax, 'RaftConfig: messageBytesMax');
  assertLe(1, config.inflightMessagesMax, 'RaftConfig: inflightMessagesMax');
  assertLe(1, config.inflightBytesMax, 'RaftConfig: inflightBytesMax');
  assertLe(1, config.uncommittedBytesMax, 'RaftConfig: uncommittedBytesMax');
  assertLe(1, config.committedBytesMax, 'RaftConfig: committedBytesMax');
  assertLe(0, config.cacheBytesMax, 'RaftConfig: cacheBytesMax');
  assertLe(0, config.diskStallTicks, 'RaftConfig: diskStallTicks');
}
