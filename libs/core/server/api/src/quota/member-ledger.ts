/** Connects a member's state to its memory ledger. */
import { MemoryLedger } from '@conclave/memory';
import type { ApiOptions, ApiPorts } from '../options.js';

/** The request, the log entry, the stored record and RocksDB's copy exist at the same time. */
export const REQUEST_COPIES = 4;
/** The measured heap for a watch stream, which is the largest kind. */
const STREAM_BYTES = 3_250;

export function memberLedger(
  { memoryHost }: ApiOptions,
  { replica, scheduler, probe, auth }: ApiPorts,
): MemoryLedger {
  const { machine, watches } = replica;
  const ledger = new MemoryLedger({
    host: memoryHost,
    scheduler,
    probe,
    state() {
      const { footprint, boundedFootprint } = machine;
      return {
        heapBytes: footprint.heapBytes + boundedFootprint.heapBytes,
        nativeBytes: footprint.nativeBytes + boundedFootprint.nativeBytes,
      };
    },
    responses: machine.store.responses,
    events: watches.backlog,
    requestCopies: REQUEST_COPIES,
    streamBytes: STREAM_BYTES,
  });
  const caches = [
    ...machine.store.caches,
    machine.auth.cache,
    machine.v2.history,
    watches.blocks,
    auth?.passwords.cache,
  ];
  for (const cache of caches) if (cache !== undefined) ledger.caches.add(cache);
  return ledger;
}
