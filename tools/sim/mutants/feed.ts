/** Mutants of the change feed's fencing rules. */
import type { Mutant } from './mutant.js';

const SESSION = {
  file: 'libs/optional/feed/src/publish-session.ts',
  tests: 'feed/src/publish-session.spec',
};

export const FEED_UNIT: Mutant[] = [
  {
    id: '1200',
    what: 'the first message of a session is pipelined',
    ...SESSION,
    find: 'number === 0 || item.type',
    replace: 'item.type',
  },
  {
    id: '1201',
    what: 'changes are pipelined without a confirmation of the claim',
    ...SESSION,
    find: 'item.change.revision <= this.#confirmedRevision',
    replace: 'true',
  },
  {
    id: '1202',
    what: 'a mark is sent without a confirmation of the claim',
    ...SESSION,
    find: 'this.#confirmedAfter === this.#sent',
    replace: 'true',
  },
  {
    id: '1203',
    what: 'a mark is sent before the session has caught up',
    ...SESSION,
    find: 'if (revision < this.#startRevision) return;',
    replace: 'if (revision === 0) return;',
  },
  {
    id: '1204',
    what: 'the messages after a `gap` message are pipelined',
    ...SESSION,
    find: ' || followsGap;',
    replace: ';',
  },
  {
    id: '1205',
    what: 'a session resumes from a delayed message after a `gap` message',
    ...SESSION,
    find: 'if (isStale || ',
    replace: 'if (',
  },
  {
    id: '1206',
    what: 'an interrupted state is followed by no `gap` message',
    ...SESSION,
    find: "isInState ? 'forked' : continuity",
    replace: 'continuity',
  },
  {
    id: '604',
    what: 'an idle feed ignores changes of the store',
    tests: 'feed/src/feed.spec',
    file: 'libs/optional/feed/src/feed.ts',
    find: 'this.#ports.localRevision?.() === this.#storeRevision',
    replace: "typeof this.#ports.localRevision?.() === 'number'",
  },
];
