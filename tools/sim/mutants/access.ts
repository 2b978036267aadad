/** Mutants of the checks that must still hold when a request takes effect. */
import type { Mutant } from './mutant.js';

const SERVER = 'libs/core/server';
const CHANGES = { tests: 'cluster/change-checks' };

export const ACCESS_UNIT: Mutant[] = [
  {
    id: '445',
    what: 'a linearizable read keeps the permission that it had before the wait',
    tests: 'member/src/readiness',
    file: `${SERVER}/api/src/context.ts`,
    find: 'read : withMethodCheck(read)',
    replace: 'read : read',
  },
  {
    id: '446',
    what: 'a membership change is repeated with the check of the previous leader',
    ...CHANGES,
    file: `${SERVER}/replica/src/proposals/proposer.ts`,
    find: 'if (pending.isPerishable) return',
    replace: 'if (false) return',
  },
  {
    id: '448',
    what: 'a leader appends a change that was checked against other voters',
    ...CHANGES,
    file: `${SERVER}/replica/src/raft/forwarded-change.ts`,
    find: 'change.checkedVoters.length === 0',
    replace: 'true',
  },
  {
    id: '683',
    what: 'a gateway forgets revocations when a lagging member reports fewer',
    tests: 'gateway-tls.spec',
    file: 'apps/gateway/src/gateway-tls.ts',
    find: 'mergeRevocations(this.#revocations, revocations)',
    replace: 'revocations',
  },
  {
    id: '684',
    what: 'a revocation is not stored if a repetition follows in the same batch',
    tests: 'statemachine/src/revoked-certificates.spec',
    file: 'libs/core/state/statemachine/src/revoked-certificates.ts',
    find: 'this.#dirty ||= merged',
    replace: 'this.#dirty = merged',
  },
  {
    id: '601',
    what: 'users with different certificates share one queued read',
    tests: 'plain/read-queue',
    file: 'libs/optional/http-api/src/plain/api-caller.ts',
    find: ', peer.certificate?.commonName]',
    replace: ']',
  },
  {
    id: '602',
    what: 'the host check admits any name on a loopback listener',
    tests: 'http/host-check',
    file: 'libs/core/transport/client-endpoints/src/http/host-check.ts',
    find: 'this.#boundPorts.has(localPort)',
    replace: 'false',
  },
  {
    id: '603',
    what: 'a repeated Lock claims a key that no longer waits',
    tests: 'concurrency/lock.spec',
    file: 'libs/core/protocol/wire/src/concurrency/recipes.ts',
    find: ', ...stillWaits]',
    replace: ']',
  },
];
