import {
  type Channel,
  type ClientCallEvents,
  EMPTY_BYTES,
  Status,
  encodeUtf8,
} from '@conclave/base';
import { memberProposal } from '@conclave/replica';
import {
  type Author,
  AuthorsResponse,
  LeaseExpire,
  MomentsResponse,
  RequestField,
} from '@conclave/wire';
import { Bench, requestBytes } from '../../../../../core/server/api/src/testing/bench.js';
import { BOOTSTRAP_MS } from '../../../../../core/server/api/src/testing/fake-replica.js';
import { SecuredBench } from '../../../../../core/server/api/src/testing/secured-bench.js';

const AUTHORS = '/conclave.Insight/Authors';
const MOMENTS = '/conclave.Insight/Moments';
const PUT = '/etcdserverpb.KV/Put';
const DELETE = '/etcdserverpb.KV/DeleteRange';
const a1 = encodeUtf8('a1');

/** Another member that always sends the same response, or none if it is null. */
function other(response: Uint8Array | null, code: number = Status.OK): Channel {
  return {
    open: (_method, _metadata, _timeoutMs, events: ClientCallEvents) => ({
      send: () => true,
      halfClose() {
        if (response === null) return;
        if (code === Status.OK) events.message(response);
        events.ended(code as 0, '');
      },
      cancel() {},
      pauseInput() {},
      resumeInput() {},
    }),
  };
}

function join(bench: Bench, id: bigint, channel: Channel): void {
  bench.replica.addMember(id, `m${id}`);
  bench.replica.connectedMs.set(id, 1);
  bench.replica.others.set(id, channel);
}

const row = (fields: Partial<Author>): Author => ({
  revision: 2,
  timeMs: BOOTSTRAP_MS,
  user: '',
  address: '',
  method: 'Put',
  gateway: '',
  deleted: false,
  version: 1,
  ...fields,
});

describe('Authors', () => {
  test('lists the author of each change to a key, newest first', () => {
    const bench = new SecuredBench().enable();
    bench.ok(PUT, { key: a1 }, bench.loginAs('ann'));
    bench.ok(PUT, { key: encodeUtf8('a2') }, bench.loginAs('ann'));
    bench.replica.advance(90_000);
    bench.ok(DELETE, { key: a1 }, bench.loginAs('root'));
    const { authors, sinceMs, more } = bench.ok(AUTHORS, { key: a1 }, bench.loginAs('ann'));
    expect(authors).toEqual([
      row({
        revision: 4,
        timeMs: BOOTSTRAP_MS + 90_000,
        user: 'root',
        address: 'test',
        method: 'DeleteRange',
        deleted: true,
        version: 0,
      }),
      row({ revision: 2, user: 'ann', address: 'test' }),
    ]);
    expect([sinceMs, more]).toEqual([BOOTSTRAP_MS, false]);
  });

  test('a deletion by lease expiry has no user, although the leader proposes it as root', () => {
    const bench = new Bench();
    bench.ok('/etcdserverpb.Lease/LeaseGrant', { ID: 7n, TTL: 60 });
    bench.ok(PUT, { key: a1, lease: 7n });
    const expire = LeaseExpire.encode({ leaseID: [7n], term: bench.replica.term });
    bench.replica.propose(memberProposal(RequestField.LEASE_EXPIRE, expire), 0, () => undefined);
    bench.replica.tasks.run();
    const { authors } = bench.ok(AUTHORS, { key: a1 });
    expect(authors[0]).toMatchObject({ method: 'LeaseExpire', user: '', deleted: true });
  });

  test('returns only the requested revisions that changed the key', () => {
    const bench = new Bench();
    bench.ok(PUT, { key: a1 });
    bench.ok(PUT, { key: encodeUtf8('b') });
    bench.ok(PUT, { key: a1 });
    const { authors } = bench.ok(AUTHORS, { key: a1, revisions: [2, 3, 4, 9, 4] });
    expect(authors.map((one: Author) => one.revision)).toEqual([4, 2]);
  });

  test('pages back to the compaction revision and reports it', () => {
    const bench = new Bench();
    for (let i = 0; i < 5; i++) bench.ok(PUT, { key: a1 });
    bench.ok('/etcdserverpb.KV/Compact', { revision: 3 });
    const first = bench.ok(AUTHORS, { key: a1, limit: 2 });
    expect(first.authors.map((one: Author) => one.revision)).toEqual([6, 5]);
    expect([first.more, first.compactRevision]).toEqual([true, 3]);
    const rest = bench.ok(AUTHORS, { key: a1, limit: 2, maxRevision: 4 });
    expect(rest.authors.map((one: Author) => one.revision)).toEqual([4, 3]);
    expect(rest.more).toBe(false);
  });

  test('gets the client address from the receiving member, and times out on a silent one', () => {
    const bench = new Bench();
    bench.replica.applyNow(RequestField.PUT, requestBytes(PUT, { key: a1 }));
    const known = { timeMs: BOOTSTRAP_MS + 1_000, address: '10.0.0.7', gateway: 'g1' };
    const response = { authors: [row(known)], sinceMs: BOOTSTRAP_MS - 1_000 };
    join(bench, 11n, other(AuthorsResponse.encode(AuthorsResponse.create(response))));
    join(bench, 12n, other(EMPTY_BYTES, Status.UNIMPLEMENTED));
    join(bench, 13n, other(null));
    const call = bench.call(AUTHORS, { key: a1 });
    expect(call.ended).toBeNull();
    bench.replica.advance(1_000);
    const [decoded] = call.decoded(AuthorsResponse);
    expect(decoded?.authors).toEqual([row(known)]);
    expect([decoded?.sinceMs, decoded?.partial]).toEqual([BOOTSTRAP_MS - 1_000, false]);
  });

  test('marks the response as partial if a member that may know more did not respond', () => {
    const bench = new Bench();
    bench.replica.applyNow(RequestField.PUT, requestBytes(PUT, { key: a1 }));
    join(bench, 11n, other(EMPTY_BYTES, Status.UNIMPLEMENTED));
    expect(bench.ok(AUTHORS, { key: a1 }).partial).toBe(false);
    join(bench, 12n, other(null));
    const call = bench.call(AUTHORS, { key: a1 });
    bench.replica.advance(1_000);
    expect(call.decoded(AuthorsResponse)[0]?.partial).toBe(true);
  });

  test('queries a member once a link to it exists', () => {
    const bench = new Bench();
    bench.replica.applyNow(RequestField.PUT, requestBytes(PUT, { key: a1 }));
    const known = row({ address: '10.0.0.7' });
    bench.replica.addMember(11n, 'm11');
    bench.replica.connectedMs.set(11n, 1);
    const call = bench.call(AUTHORS, { key: a1 });
    const response = AuthorsResponse.create({ authors: [known] });
    bench.replica.others.set(11n, other(AuthorsResponse.encode(response)));
    bench.replica.advance(100);
    expect(call.decoded(AuthorsResponse)[0]?.authors).toEqual([known]);
  });

  test('rejects more than 1,000 revisions and an empty key', () => {
    const bench = new Bench();
    const revisions = Array.from({ length: 1_001 }, (_, i) => i);
    expect(bench.status(AUTHORS, { key: a1, revisions })).toBe(
      '3 conclave: too many revisions in request: 1001 (limit 1000)',
    );
    expect(bench.status(AUTHORS)).toContain('key is not provided');
  });
});

describe('Moments', () => {
  test('corrects the times of a member that was down with those of other members', () => {
    const bench = new Bench();
    for (let i = 0; i < 4; i++) bench.ok(PUT, { key: a1 });
    const early = { moments: [{ revision: 4, timeMs: BOOTSTRAP_MS - 60_000, skipped: 0 }] };
    join(bench, 11n, other(MomentsResponse.encode(MomentsResponse.create(early))));
    const { moments } = bench.ok(MOMENTS);
    expect(moments).toEqual([
      { revision: 2, timeMs: BOOTSTRAP_MS - 60_000, skipped: 0 },
      { revision: 3, timeMs: BOOTSTRAP_MS - 60_000, skipped: 0 },
      { revision: 4, timeMs: BOOTSTRAP_MS - 60_000, skipped: 0 },
      { revision: 5, timeMs: BOOTSTRAP_MS, skipped: 0 },
    ]);
  });

  test('returns the requested number of evenly spaced revisions', () => {
    const bench = new Bench();
    for (let i = 0; i < 50; i++) bench.ok(PUT, { key: a1 });
    const { moments } = bench.ok(MOMENTS, { minRevision: 10, maxRevision: 50, limit: 5 });
    expect(moments.map((one: { revision: number }) => one.revision)).toEqual([10, 20, 30, 40, 50]);
  });
});
