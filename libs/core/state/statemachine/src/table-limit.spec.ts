/** V8's limit on a `Map` or `Set`, scaled down from millions of entries. */
import { TABLE_LIMIT } from '@conclave/base';
import { AuthUserAddRequest } from '@conclave/wire';
import { LogWriter, Member } from './testing/member.js';

const ENTRIES_MAX = 40;
const COUNT = 5 * ENTRIES_MAX;

afterEach(() => jest.restoreAllMocks());

/** Runs `work` with tables that throw like V8's if they grow beyond the limit. */
function withSmallTables<T>(work: () => T): T {
  jest.replaceProperty(TABLE_LIMIT, 'entriesMax', ENTRIES_MAX);
  const [{ set }, { add }] = [Map.prototype, Set.prototype];
  const checked = (insert: (...args: never[]) => { size: number }) =>
    function (this: unknown, ...args: never[]) {
      const table = insert.apply(this, args);
      if (table.size <= ENTRIES_MAX) return table;
      const error = new RangeError('maximum size exceeded');
      // The test's engine replaces RocksDB.
      if (error.stack?.includes('memory-engine') === true) return table;
      throw error;
    };
  Object.assign(Map.prototype, { set: checked(set) });
  Object.assign(Set.prototype, { add: checked(add) });
  try {
    return work();
  } finally {
    Object.assign(Map.prototype, { set });
    Object.assign(Set.prototype, { add });
  }
}

/** Returns the hashes of the state when it is full, after a restart, and after the revocation of a lease. */
function run(): string[] {
  const [member, log] = [new Member(), new LogWriter()];
  const options = { noPassword: true };
  for (let i = 1; i <= COUNT; i++) {
    member.apply(log.grant(BigInt(i)));
    // A common suffix puts all keys into one shard of the key index.
    member.apply(log.put(`${1_000 + i}/status`, 'v', 1n));
    if (i % 3 === 0) member.apply(log.put(`${999 + i}/status`, 'v', 2n));
    const { auth } = member.machine;
    auth.change({
      type: 'user-add',
      request: AuthUserAddRequest.create({ name: `u${i}`, options }),
    });
    auth.change({ type: 'role-add', request: { name: `r${i}` } });
    if (i % 10 === 0) member.write();
  }
  expect(member.machine.auth.userNames).toHaveLength(COUNT);
  const hashes = [member.hash()];
  member.load();
  hashes.push(member.hash());
  member.apply(log.revoke(1n));
  expect(member.machine.store.keyCount).toBe(Math.floor(COUNT / 3));
  member.write();
  return [...hashes, member.hash()];
}

test('keys, leases, users and roles outgrow a table without any effect on the state', () => {
  const expected = run();
  expect(withSmallTables(run)).toEqual(expected);
});
