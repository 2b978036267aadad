/** Mutants of the windows, preallocation and timeouts that adapt to slow links and disks. */
import type { Mutant } from './mutant.js';

export const FIXED_SIZES: Mutant[] = [
  {
    id: '1300',
    what: 'a window takes the whole budget of its connection',
    file: 'libs/core/base/src/calls/receive-window.ts',
    tests: 'base/src/calls/receive-window',
    find: '(budget.spareBytes + this.#grownBytes) >> 1',
    replace: 'budget.spareBytes + this.#grownBytes',
  },
  {
    id: '1301',
    what: 'a shrinking window revokes credit',
    file: 'libs/core/base/src/calls/receive-window.ts',
    tests: 'base/src/calls/receive-window',
    find: 'Math.max(allowed - this.#grownBytes, this.#left - this.#size)',
    replace: 'allowed - this.#grownBytes',
  },
  {
    id: '1302',
    what: 'a paused call fails within its credit',
    file: 'libs/core/protocol/call-mux/src/inbound.ts',
    tests: 'call-mux/src/calls',
    find: 'length > readyMax',
    replace: 'length > READY_MAX',
  },
  {
    id: '1303',
    what: 'open streams keep their window after SETTINGS has widened it',
    file: 'libs/core/transport/grpc/src/server/stream-dispatcher.ts',
    tests: 'grpc/src/server/connection.spec',
    find: 'inbound.widen(more)',
    replace: 'inbound.widen(0)',
  },
  {
    id: '1304',
    what: 'an append waits for the whole preallocation',
    file: 'libs/core/server/log/src/segmented-log.ts',
    tests: 'log/src/segment-files',
    find: 'this.#prepareNext();\n    this.#files.expedite();',
    replace: 'this.#prepareNext();',
  },
  {
    id: '1305',
    what: 'the capture of a snapshot counts as the silence of its receiver',
    file: 'libs/core/server/snapshot/src/transfer/send-attempt.ts',
    tests: 'snapshot/src/transfer/transfer',
    find: " || this.#state === 'capturing'",
    replace: '',
  },
];
