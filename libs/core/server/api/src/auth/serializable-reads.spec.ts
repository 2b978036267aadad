/** The `serializable` metadata removes the need for a leader, and no access check. */
import { type Metadata, encodeUtf8 } from '@conclave/base';
import { SecuredBench } from '../testing/secured-bench.js';

const AUTH = '/etcdserverpb.Auth';
const INSIGHT = '/conclave.Insight';

const serializable = (metadata: Metadata): Metadata =>
  new Map([...metadata, ['serializable', 'true']]);

test.each([
  [`${AUTH}/AuthStatus`, {}],
  [`${AUTH}/UserList`, {}],
  [`${AUTH}/RoleList`, {}],
  [`${AUTH}/UserGet`, { name: 'ann' }],
  [`${AUTH}/RoleGet`, { role: 'a' }],
  [`${INSIGHT}/Tree`, { delimiter: '/' }],
  [`${INSIGHT}/Changes`, { fromRevision: 1 }],
  [`${INSIGHT}/Authors`, { key: encodeUtf8('a/1') }],
  [`${INSIGHT}/Leases`, {}],
  [`${INSIGHT}/Locks`, {}],
])('%s returns the same result to each caller, without a leader', (method, fields) => {
  const bench = new SecuredBench();
  for (const [name, lease] of [
    ['a/1', 1n],
    ['b/2', 2n],
  ] as const) {
    bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: lease, TTL: 60 });
    bench.ok('/etcdserverpb.KV/Put', { key: encodeUtf8(name), lease });
  }
  bench.enable();
  const users = ['root', 'ann', 'eve'].map((name) => bench.loginAs(name));
  const callers: Metadata[] = [...users, new Map(), new Map([['token', 'invalid.1']])];
  const resultOf = (metadata: Metadata) => {
    const { ended, messages } = bench.call(method, fields, metadata);
    return { code: ended?.code, message: ended?.message, messages };
  };
  const expected = callers.map(resultOf);
  expect(expected[0]?.code).toBe(0);
  expect(expected.at(-1)?.message).toBe('etcdserver: invalid auth token');
  bench.replica.failure = 'no-leader';
  expect(callers.map(serializable).map(resultOf)).toEqual(expected);
});

test('a serializable read is denied without waiting for a leader', () => {
  const bench = new SecuredBench().enable();
  const ann = serializable(bench.loginAs('ann'));
  const { reads } = bench.replica;
  expect(bench.status(`${AUTH}/UserList`, {}, ann)).toBe('7 etcdserver: permission denied');
  expect(bench.replica.reads).toBe(reads);
});

test('a login and a read without the metadata still need a leader', () => {
  const bench = new SecuredBench().enable();
  const root = bench.loginAs('root');
  bench.replica.failure = 'no-leader';
  const login = { name: 'ann', password: 'ann' };
  const noLeader = '14 etcdserver: no leader';
  expect(bench.status(`${AUTH}/Authenticate`, login, serializable(new Map()))).toBe(noLeader);
  expect(bench.status(`${INSIGHT}/Tree`, {}, root)).toBe(noLeader);
});
