/**
 * Runs a member or a gateway from source, and responds to each `ServerQuery` from its parent with a
 * `ServerReport`. The first argument is the program's main file.
 */
import { MemoryLedger, residentBytes } from '@conclave/memory';
import { StateMachine } from '@conclave/statemachine';
import { liveBytes } from './measure.js';

/** After `stall`, a member applies no entry, so that writes stay in progress. */
export type ServerQuery = 'count' | 'measure' | 'stall';

export interface ServerReport {
  readonly clients: number;
  readonly requests: number;
  /** 0 unless the query is `measure`. */
  readonly measured: number;
}

const ledgers = new Set<MemoryLedger>();
const { poll } = MemoryLedger.prototype;
MemoryLedger.prototype.poll = function (nowMs) {
  ledgers.add(this);
  poll.call(this, nowMs);
};

process.on('message', (query: ServerQuery) => {
  if (query === 'stall') StateMachine.prototype.prefetch = () => false;
  const [ledger] = ledgers;
  const report: ServerReport = {
    clients: ledger === undefined ? 0 : residentBytes(ledger.clients.footprint),
    requests: ledger?.requests.bytes ?? 0,
    measured: query === 'measure' ? liveBytes() : 0,
  };
  process.send?.(report);
});
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));

Object.assign(globalThis, { CONCLAVE_TELEMETRY: true, CONCLAVE_FAILPOINTS: false });
require(process.argv.splice(2, 1)[0] as string);
