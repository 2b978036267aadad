/** Mutants of write IDs and of the fences of locks. */
import type { Mutant } from './mutant.js';

const MACHINE = 'libs/core/state/statemachine/src';
const SDK = 'libs/client/sdk/src';
const SESSIONS = { tests: 'statemachine/src/.*sessions', file: `${MACHINE}/client-sessions.ts` };
const SHARED = { ...SESSIONS, file: `${MACHINE}/sessions.ts` };
const REQUEST = { tests: 'sdk/src/calls/write-ids', file: `${SDK}/calls/unary-request.ts` };
const LOCK = { tests: 'sdk/src/recipes/recovery', file: `${SDK}/recipes/lock-queue.ts` };

export const SERVICE_UNIT: Mutant[] = [
  {
    id: '450',
    what: 'a forgotten session is opened again',
    ...SESSIONS,
    find: '    this.#raiseHorizon(startMs);\n',
    replace: '',
  },
  {
    id: '451',
    what: "another user receives a session's responses",
    ...SESSIONS,
    find: 'known.user === header.username && ',
    replace: '',
  },
  {
    id: '452',
    what: 'sessions survive a recovery',
    ...SESSIONS,
    find: 'recover(): void {\n    this.closeAll();',
    replace: 'recover(): void {',
  },
  {
    id: '453',
    what: 'a session from before a recovery is opened again',
    ...SESSIONS,
    find: 'this.#horizonMs || memberStartMs',
    replace: 'this.#horizonMs',
  },
  {
    id: '454',
    what: 'an ID that is used for another write returns the first result',
    ...SHARED,
    find: 'stored.checksum !== checksum',
    replace: 'false',
  },
  {
    id: '456',
    what: 'the SDK repeats a lost write without its ID',
    ...REQUEST,
    find: 'if (isPlain && this.#openError === null) return null;',
    replace: 'if (isPlain) return null;',
  },
  {
    id: '458',
    what: "a lock's fence ignores a predecessor that has returned",
    ...LOCK,
    find: '.createRevision.isAbove(this.revision - 1)',
    replace: '.createRevision.isAbove(0)',
  },
  {
    id: '459',
    what: "a semaphore's fence passes for a waiter",
    ...LOCK,
    find: '.revision.isAbove(txn.revision - 1)',
    replace: '.revision.isAbove(0)',
  },
];
