/** Mutants of write IDs, the recipes and the other rules that hide a failure from a service. */
import type { Mutant } from './mutant.js';

const MACHINE = 'libs/core/state/statemachine/src';
const SDK = 'libs/client/sdk/src';
const SESSIONS = { tests: 'statemachine/src/.*sessions', file: `${MACHINE}/client-sessions.ts` };
const SHARED = { ...SESSIONS, file: `${MACHINE}/sessions.ts` };
const REQUEST = { tests: 'sdk/src/calls/write-ids', file: `${SDK}/calls/unary-request.ts` };
const LOCK = { tests: 'sdk/src/recipes/recovery', file: `${SDK}/recipes/lock-queue.ts` };
const REGISTER = { ...LOCK, file: `${SDK}/recipes/register.ts` };
const GATEWAY = {
  tests: 'gateway/src/member-failure',
  file: 'libs/optional/router/src/concurrency/recipe-call.ts',
};
const CHUNKS = { tests: 'json/json-gateway', file: 'libs/optional/http-api/src/http-output.ts' };
const PROGRESS = {
  tests: 'watch/src/watch-dispatcher',
  file: 'libs/core/state/watch/src/compaction-progress.ts',
};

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
    id: '455',
    what: 'a session is not stored again after its next write',
    ...SHARED,
    find: '    this.#dirty.clear();\n    this.#newest = null;\n  }\n\n  /** Returns all',
    replace: '    this.#dirty.clear();\n  }\n\n  /** Returns all',
  },
  {
    id: '456',
    what: 'the SDK repeats a lost write without its ID',
    ...REQUEST,
    find: 'if (isPlain && this.#openError === null) return null;',
    replace: 'if (isPlain) return null;',
  },
  {
    id: '457',
    what: 'a write stays at a frozen endpoint',
    ...REQUEST,
    find: 'if (canMove) this.#caller.liveness.addWrite(this);',
    replace: '',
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
    find: '.revision.isAbove(this.#admittedAt - 1)',
    replace: '.revision.isAbove(0)',
  },
  {
    id: '460',
    what: 'a holder does not notice a predecessor that has returned',
    ...LOCK,
    find: '!this.#holds(found) || own.revision < this.#admittedAt',
    replace: 'false',
  },
  {
    id: '461',
    what: 'a registration does not restore its deleted key',
    ...REGISTER,
    find: 'if (entry === undefined || entry.revision <',
    replace: 'if (entry === undefined) return false;\n    if (entry.revision <',
  },
  {
    id: '462',
    what: "a gateway removes a waiter's key that another gateway has claimed",
    ...GATEWAY,
    file: 'libs/core/protocol/wire/src/concurrency/recipes.ts',
    find: 'if (call.queueKeys.wasGranted(modRevision)) return',
    replace: 'if (modRevision > 0) return',
  },
  {
    id: '463',
    what: 'a late response removes a key that the call did not create',
    ...GATEWAY,
    find: 'written(response.succeeded ? (',
    replace: 'written(response.header ? (',
  },
  {
    id: '464',
    what: 'a cancelled waiter stays in the queue',
    ...GATEWAY,
    find: 'this.#operation?.cancel();\n    this.#entry?.abandon();',
    replace: 'this.#operation?.cancel();',
  },
  {
    id: '465',
    what: 'a large stream message is split into HTTP chunks',
    ...CHUNKS,
    find: '    const response = this.#response;\n    if (!response.headersSent)',
    replace:
      '    return this.push(message);\n    const response = this.#response;\n    if (!response.headersSent)',
  },
  {
    id: '466',
    what: 'a quiet watch gets no notification after a compaction',
    ...PROGRESS,
    find: 'if (watcher.progressNotify || stream.isResumable) stream.sendProgress(watcher);',
    replace: '',
  },
];
