/**
 * Calls every RPC as every kind of user, with authentication disabled and enabled, and with and
 * without the NOSPACE alarm. A permitted call has the same result as without authentication, and a
 * denied call has no effect.
 */
import { EMPTY_BYTES, EMPTY_METADATA, type Metadata } from '@conclave/base';
import { v2StoreOf } from '@conclave/v2-service';
import { METHOD_ROWS, type MethodRow, WatchResponse } from '@conclave/wire';
import { requestBytes } from '../testing/bench.js';
import { KEY, LEASE, sampleRequest } from '../testing/sample-requests.js';
import { SecuredBench } from '../testing/secured-bench.js';

/** The client endpoints implement the health service. */
const ROWS = METHOD_ROWS.filter(({ service }) => service !== 'grpc.health.v1.Health');

const INVALID_TOKEN: Metadata = new Map([['token', 'AbCdEfGhIjKlMnOp.3']]);

type CallerKind = 'anonymous' | 'invalid token' | 'eve' | 'ann' | 'root';

/** Returns the expected error, or null if the result is the same as without authentication. */
function expectedError({ permission }: MethodRow, caller: CallerKind): string | null {
  if (permission === 'open' || permission === 'internal' || caller === 'root') return null;
  if (permission === 'optional' && caller !== 'invalid token') return null;
  if (caller === 'anonymous') return 'etcdserver: user name is empty';
  if (caller === 'invalid token') return 'etcdserver: invalid auth token';
  if (permission === 'user') return null;
  const isAllowed = caller === 'ann' && (permission === 'keys' || permission === 'self-or-admin');
  return isAllowed ? null : 'etcdserver: permission denied';
}

function metadataOf(bench: SecuredBench, caller: CallerKind): Metadata {
  if (caller === 'anonymous') return EMPTY_METADATA;
  if (caller === 'invalid token') return INVALID_TOKEN;
  return bench.loginAs(caller);
}

/** Returns the outcome of a call as text. A stream that has not ended is `open`. */
function outcome(bench: SecuredBench, path: string, metadata: Metadata): string {
  const call = bench.raw(path, requestBytes(path, sampleRequest(path)), metadata);
  bench.replica.advance(100);
  if (path.endsWith('/Watch')) {
    const [created] = call.decoded(WatchResponse);
    return created?.cancelReason ?? 'nothing';
  }
  return call.ended === null ? 'open' : call.ended.message;
}

function benchWith(isOn: boolean, alarm: boolean): SecuredBench {
  const bench = new SecuredBench();
  bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: LEASE, TTL: 60 });
  bench.ok('/etcdserverpb.KV/Put', { key: KEY, lease: LEASE });
  if (alarm) {
    const raise = sampleRequest('/etcdserverpb.Maintenance/Alarm');
    bench.ok('/etcdserverpb.Maintenance/Alarm', raise);
  }
  return isOn ? bench.enable() : bench;
}

describe.each([
  ['without alarm (CVE-2026-33413)', false],
  ['with alarm NOSPACE (etcd issue 22386)', true],
])('%s', (_name, alarm) => {
  test.each(ROWS.map((row) => [row.path, row] as const))('%s', (path, row) => {
    const open = outcome(benchWith(false, alarm), path, EMPTY_METADATA);
    // Tokens are ignored while authentication is disabled.
    expect(outcome(benchWith(false, alarm), path, INVALID_TOKEN)).toBe(open);
    // A rejected call has no effect, so the rejected callers can share a server.
    let unchanged: SecuredBench | undefined;
    for (const caller of ['anonymous', 'invalid token', 'eve', 'ann', 'root'] as const) {
      const expected = expectedError(row, caller);
      const bench =
        expected === null ? benchWith(true, alarm) : (unchanged ??= benchWith(true, alarm));
      const metadata = metadataOf(bench, caller);
      const { revision } = bench.replica.machine.auth;
      const before = bench.replica.machine.store.revision;
      const v2Before = v2StoreOf(bench.replica.machine).counts.deleteFail;
      const actual = outcome(bench, path, metadata);
      if (expected === null) {
        if (path !== '/etcdserverpb.Auth/Authenticate')
          expect([caller, actual]).toEqual([caller, open]);
        continue;
      }
      // The alarm is checked before permissions. The call has no effect either way.
      const isOverQuota = open === 'etcdserver: mvcc: database space exceeded' && caller === 'eve';
      expect([caller, actual]).toEqual([
        caller,
        expect.stringContaining(isOverQuota ? open : expected),
      ]);
      expect(bench.replica.machine.auth.revision).toBe(revision);
      expect(bench.replica.machine.auth.enabled).toBe(true);
      expect(bench.replica.machine.store.revision).toBe(before);
      expect(v2StoreOf(bench.replica.machine).counts.deleteFail).toBe(v2Before);
    }
  });
});

test('rejects an anonymous caller regardless of the request body', () => {
  const bench = benchWith(true, false);
  const call = bench.raw('/etcdserverpb.Maintenance/Hash', EMPTY_BYTES);
  expect(call.ended).toEqual({ code: 3, message: 'etcdserver: user name is empty' });
});
