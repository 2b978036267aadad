/** Connects a member's state to its memory ledger. */
import { MemoryLedger } from '@conclave/memory';
import type { ApiOptions, ApiPorts } from '../options.js';

/** The request, the log entry, the stored record and RocksDB's copy exist at the same time. */
export const REQUEST_COPIES = 4;
/** The measured heap for a watch stream, which is the largest kind. */
const STREAM_BYTES = 2_850;

export function memberLedger(
  { memoryHost }: ApiOptions,
  { replica, scheduler, probe }: ApiPorts,
): MemoryLedger {
  return new MemoryLedger({
    host: memoryHost,
    scheduler,
    probe,
    state: () => replica.machine.footprint,
    responseBytes: () => replica.machine.store.responseBytes,
    requestCopies: REQUEST_COPIES,
    streamBytes: STREAM_BYTES,
  });
}
