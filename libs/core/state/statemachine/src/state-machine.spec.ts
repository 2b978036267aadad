import { AssertionError, TRACE_CONTEXT_BYTES, encodeUtf8, prefixEnd } from '@conclave/base';
import {
  AlarmAction,
  AlarmResponse,
  AlarmType,
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  FeatureSet,
  KeyValue,
  LeaseExpire,
  LeaseGrantResponse,
  MemberUpdate,
  RequestField,
  TxnRequest,
} from '@conclave/wire';
import type { Applied } from './index.js';
import { Feature } from './index.js';
import { SESSION_LIMITS } from './sessions.js';
import { LogWriter, Member } from './testing/member.js';

function codeOf(applied: Applied): string {
  return applied.result.ok ? 'ok' : applied.result.code;
}

function deletedKeys(applied: Applied): string[] {
  return applied.events.filter((event) => event.type === 'delete').map((event) => event.key);
}

describe('applying writes', () => {
  test('the first put creates revision 2 and reports its request ID', () => {
    const member = new Member();
    const log = new LogWriter();
    expect(member.apply(log.empty())).toMatchObject({ requestId: 0n, revision: 1, events: [] });
    const applied = member.apply(log.put('a', '1'));
    expect(applied).toMatchObject({ index: 2, requestId: 1n, revision: 2, compacted: null });
    expect(applied.result).toMatchObject({ ok: true, revision: 2 });
    expect(applied.events).toHaveLength(1);
    expect(KeyValue.decode(applied.events[0]?.kv as Uint8Array)).toMatchObject({
      key: encodeUtf8('a'),
      modRevision: 2,
      version: 1,
    });
  });

  test('an out-of-order entry fails an assertion', () => {
    const member = new Member();
    const log = new LogWriter();
    log.index = 1;
    expect(() => member.machine.apply(log.put('a'), 0)).toThrow(AssertionError);
  });

  test('an undecodable entry fails an assertion without changing the store', () => {
    const member = new Member();
    const log = new LogWriter();
    const broken = log.request(RequestField.PUT, new Uint8Array([0x0a, 0x7f]));
    expect(() => member.machine.prefetch(broken, () => undefined)).toThrow(/cannot decode/);
    expect(() => member.machine.apply(broken, 0)).toThrow(AssertionError);
    expect(member.machine.store.revision).toBe(1);
  });

  test('an unknown request returns an error and changes nothing', () => {
    const member = new Member();
    const applied = member.apply(new LogWriter().request(29_999, encodeUtf8('whatever')));
    expect(codeOf(applied)).toBe('unknown-request');
    expect(applied.revision).toBe(1);
  });

  test('a compaction reports its revision and cannot be repeated', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.put('a'));
    expect(member.apply(log.compact(2)).compacted).toBe(2);
    expect(codeOf(member.apply(log.compact(2)))).toBe('compacted');
    expect(codeOf(member.apply(log.compact(99)))).toBe('future-revision');
  });
});

describe('leases', () => {
  test("a revoke deletes the lease's keys in key order within one revision", () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.grant(7n));
    for (const key of ['c', 'a', 'b']) member.apply(log.put(key, 'v', 7n));
    const before = member.machine.store.revision;
    const applied = member.apply(log.revoke(7n));
    expect(deletedKeys(applied)).toEqual(['a', 'b', 'c']);
    expect(applied.events.every((event) => event.main === before + 1)).toBe(true);
    expect(codeOf(member.apply(log.revoke(7n)))).toBe('lease-not-found');
  });

  test('a key that is overwritten without a lease survives the revoke', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.grant(7n));
    member.apply(log.put('a', 'v', 7n));
    member.apply(log.put('a', 'w'));
    const applied = member.apply(log.revoke(7n));
    expect(applied.events).toEqual([]);
    expect(applied.revision).toBe(3);
  });

  test('validates lease IDs and TTLs in grants and puts', () => {
    const member = new Member();
    const log = new LogWriter();
    const granted = member.apply(log.grant(5n, 100)).result;
    expect(granted.ok && LeaseGrantResponse.decode(granted.body as Uint8Array)).toMatchObject({
      ID: 5n,
      TTL: 100,
    });
    expect(codeOf(member.apply(log.grant(5n)))).toBe('lease-exists');
    expect(codeOf(member.apply(log.grant(0n)))).toBe('lease-not-found');
    expect(codeOf(member.apply(log.grant(6n, 9_000_000_001)))).toBe('lease-ttl-too-large');
    expect(codeOf(member.apply(log.put('a', 'v', 99n)))).toBe('lease-not-found');
  });

  test('ignores an expiry from an earlier term', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.grant(7n));
    member.apply(log.put('a', 'v', 7n));
    log.term = 3;
    const stale = { leaseID: [7n], term: 2 };
    member.apply(log.message(RequestField.LEASE_EXPIRE, LeaseExpire, stale));
    expect(member.machine.leases.exists(7n)).toBe(true);
    const expire = { leaseID: [7n, 8n, 7n], term: 3 };
    const applied = member.apply(log.message(RequestField.LEASE_EXPIRE, LeaseExpire, expire));
    expect(deletedKeys(applied)).toEqual(['a']);
    expect(member.machine.leases.exists(7n)).toBe(false);
  });

  test('leases and their keys survive a restart', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.grant(-3n, 77));
    member.apply(log.put('a', 'v', -3n));
    member.write();
    const machine = member.load();
    expect(machine.leases.view(-3n, 0)).toMatchObject({ ttl: 77, keys: ['a'] });
  });
});

describe('alarms', () => {
  const putTxn = TxnRequest.encode(
    TxnRequest.create({
      failure: [
        {
          request: {
            $case: 'requestTxn',
            requestTxn: TxnRequest.create({
              success: [
                {
                  request: {
                    $case: 'requestPut',
                    requestPut: {
                      key: encodeUtf8('k'),
                      value: encodeUtf8('v'),
                      lease: 0n,
                      prevKv: false,
                      ignoreValue: false,
                      ignoreLease: false,
                    },
                  },
                },
              ],
            }),
          },
        },
      ],
    }),
  );

  function everything(alarm: number): Record<string, string> {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.grant(1n));
    member.apply(log.put('a'));
    member.apply(log.alarm(AlarmAction.ACTIVATE, 9n, alarm));
    const expire = { leaseID: [1n], term: 2 };
    const effects: Record<string, string> = {
      put: codeOf(member.apply(log.put('a'))),
      txnWithPut: codeOf(member.apply(log.request(RequestField.TXN, putTxn))),
      grant: codeOf(member.apply(log.grant(2n))),
      delete: codeOf(member.apply(log.delete('a'))),
      compact: codeOf(member.apply(log.compact(2))),
      expire: codeOf(member.apply(log.message(RequestField.LEASE_EXPIRE, LeaseExpire, expire))),
      alarm: codeOf(member.apply(log.alarm(AlarmAction.GET, 0n, 0))),
      session: codeOf(member.apply(log.openSession(1n))),
    };
    return effects;
  }

  test('NOSPACE blocks only requests that add data', () => {
    expect(everything(AlarmType.NOSPACE)).toEqual({
      put: 'no-space',
      txnWithPut: 'no-space',
      grant: 'no-space',
      delete: 'ok',
      compact: 'ok',
      expire: 'ok',
      alarm: 'ok',
      session: 'ok',
    });
  });

  test('CORRUPT blocks every change to keys and leases', () => {
    expect(everything(AlarmType.CORRUPT)).toEqual({
      put: 'corrupt',
      txnWithPut: 'corrupt',
      grant: 'corrupt',
      delete: 'corrupt',
      compact: 'corrupt',
      expire: 'corrupt',
      alarm: 'ok',
      session: 'ok',
    });
  });

  test('an alarm is reported before a missing lease, as in etcd', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.alarm(AlarmAction.ACTIVATE, 9n, AlarmType.NOSPACE));
    expect(codeOf(member.apply(log.put('a', 'v', 99n)))).toBe('no-space');
  });

  test('alarms can be listed, activated repeatedly and disarmed, and survive a restart', () => {
    const member = new Member();
    const log = new LogWriter();
    const ask = (action: number, id: bigint, type: number): unknown => {
      const { result } = member.apply(log.alarm(action, id, type));
      return result.ok ? AlarmResponse.decode(result.body as Uint8Array).alarms : result.code;
    };
    const nospace = { memberID: 9n, alarm: AlarmType.NOSPACE };
    expect(ask(AlarmAction.ACTIVATE, 9n, AlarmType.NONE)).toEqual([]);
    expect(ask(AlarmAction.ACTIVATE, 9n, AlarmType.NOSPACE)).toEqual([nospace]);
    expect(ask(AlarmAction.ACTIVATE, 9n, AlarmType.NOSPACE)).toEqual([nospace]);
    expect(ask(AlarmAction.ACTIVATE, 3n, 7)).toEqual([{ memberID: 3n, alarm: 7 }]);
    expect(ask(AlarmAction.GET, 0n, AlarmType.NOSPACE)).toEqual([nospace]);
    expect(ask(99, 9n, AlarmType.NOSPACE)).toEqual([]);
    member.write();
    member.load();
    expect(ask(AlarmAction.GET, 0n, AlarmType.NONE)).toHaveLength(2);
    expect(ask(AlarmAction.DEACTIVATE, 9n, AlarmType.NOSPACE)).toEqual([nospace]);
    expect(ask(AlarmAction.DEACTIVATE, 9n, AlarmType.NOSPACE)).toEqual([]);
  });
});

describe('membership', () => {
  function cluster(): {
    member: Member;
    log: LogWriter;
    run: (e: Parameters<Member['apply']>[0]) => string;
  } {
    const member = new Member();
    const log = new LogWriter();
    const feature = Feature.JOINT_REMOVAL;
    member.apply(log.message(RequestField.FEATURE_SET, FeatureSet, { feature }));
    member.apply(log.add(1n));
    return { member, log, run: (entry) => codeOf(member.apply(entry)) };
  }

  test('an invalid change returns its error and has no effect', () => {
    const { member, log, run } = cluster();
    expect(run(log.add(1n, 'http://other:1'))).toBe('member-exists');
    expect(run(log.add(2n, 'http://m1:2380'))).toBe('peer-urls-exist');
    expect(run(log.promote(1n))).toBe('member-not-learner');
    expect(run(log.promote(5n))).toBe('member-not-found');
    expect(run(log.remove(5n))).toBe('member-not-found');
    expect(run(log.remove(1n))).toBe('not-enough-started');
    expect(member.machine.members.map((m) => m.id)).toEqual([1n]);
  });

  test('a rejected change is passed to Raft as null', () => {
    const { member, log } = cluster();
    expect(member.apply(log.remove(5n)).confChange).toEqual({ change: null });
    expect(member.apply(log.add(2n)).confChange?.change?.changes).toEqual([{ type: 0, id: 2n }]);
  });

  test("enforces the proposer's learner limit and promotes a learner once", () => {
    const { member, log, run } = cluster();
    expect(run(log.addLearner(2n, 1))).toBe('ok');
    expect(run(log.addLearner(3n, 1))).toBe('too-many-learners');
    expect(run(log.promote(2n))).toBe('ok');
    expect(run(log.promote(2n))).toBe('member-not-learner');
    expect(member.machine.confState.voters).toEqual([1n, 2n]);
  });

  test('a removed ID cannot be reused, even after a restart', () => {
    const { member, log, run } = cluster();
    run(log.add(2n));
    expect(run(log.remove(2n))).toBe('ok');
    member.write();
    member.load();
    expect(member.machine.isRemoved(2n)).toBe(true);
    expect(run(log.add(2n, 'http://new:1'))).toBe('member-not-found');
    expect(run(log.remove(2n))).toBe('member-not-found');
  });

  test('a leaving voter is not listed as a member and is removed later, across restarts', () => {
    const { member, log, run } = cluster();
    run(log.add(2n));
    run(log.add(3n));
    expect(run(log.leave(9n))).toBe('member-not-found');
    expect(run(log.leave(2n))).toBe('ok');
    member.write();
    member.load();
    const { machine } = member;
    expect(machine.members.map((m) => m.id)).toEqual([1n, 3n]);
    expect(machine.leaving).toMatchObject([{ id: 2n, isLearner: true }]);
    expect(machine.isRemoved(2n)).toBe(false);
    expect(run(log.leave(2n))).toBe('member-not-found');
    expect(run(log.promote(2n))).toBe('member-not-found');
    expect(run(log.remove(2n))).toBe('ok');
    expect(machine.leaving).toEqual([]);
    expect(machine.isRemoved(2n)).toBe(true);
    member.write();
    member.load();
    expect(machine.isRemoved(2n)).toBe(true);
    expect(machine.leaving).toEqual([]);
  });

  test('the last voter cannot leave', () => {
    const { log, run } = cluster();
    run(log.addLearner(2n));
    expect(run(log.leave(1n))).toBe('not-enough-started');
  });

  test('a forced single-member configuration promotes the survivor and removes all others', () => {
    const { member, log, run } = cluster();
    run(log.add(2n));
    run(log.add(3n));
    run(log.addLearner(4n));
    run(log.leave(2n));
    expect(run(log.sole(9n))).toBe('member-not-found');
    expect(run(log.sole(4n))).toBe('ok');
    expect(member.machine.members).toMatchObject([{ id: 4n, isLearner: false }]);
    expect(member.machine.leaving).toEqual([]);
    member.write();
    member.load();
    expect([1n, 2n, 3n, 4n].map((id) => member.machine.isRemoved(id))).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  test('updating peer URLs preserves the role', () => {
    const { member, log } = cluster();
    member.apply(log.addLearner(2n));
    const update = { memberID: 2n, peerUrls: ['http://moved:1'] };
    expect(
      codeOf(member.apply(log.message(RequestField.MEMBER_UPDATE, MemberUpdate, update))),
    ).toBe('ok');
    expect(member.machine.members[1]).toMatchObject({
      peerURLs: ['http://moved:1'],
      isLearner: true,
    });
    const taken = { memberID: 2n, peerUrls: ['http://m1:2380'] };
    expect(codeOf(member.apply(log.message(RequestField.MEMBER_UPDATE, MemberUpdate, taken)))).toBe(
      'peer-urls-exist',
    );
  });

  test("publishes a member's attributes and rejects a different incarnation", () => {
    const { member, log } = cluster();
    const publish = (id: bigint, name: string, incarnation: bigint): string =>
      codeOf(
        member.apply(
          log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, {
            memberID: id,
            memberAttributes: { name, clientUrls: ['http://c:2379'] },
            incarnation,
          }),
        ),
      );
    expect(publish(1n, 'one', 42n)).toBe('ok');
    expect(publish(1n, 'uno', 42n)).toBe('ok');
    expect(publish(1n, 'wiped', 43n)).toBe('member-exists');
    expect(publish(8n, 'nobody', 1n)).toBe('member-not-found');
    member.write();
    expect(member.load().members).toEqual([
      {
        id: 1n,
        peerURLs: ['http://m1:2380'],
        isLearner: false,
        name: 'uno',
        clientURLs: ['http://c:2379'],
        incarnation: 42n,
        feature: 0,
      },
    ]);
  });

  test('a configuration change blocks applying and batching until confStateChanged', () => {
    const member = new Member();
    const log = new LogWriter();
    member.machine.apply(log.add(1n), 0);
    expect(() => member.machine.takeBatch()).toThrow(AssertionError);
    expect(() => member.machine.apply(log.empty(), 0)).toThrow(AssertionError);
  });
});

describe('cluster version and features', () => {
  test('are persisted, reject an invalid version, and never lower the feature number', () => {
    const member = new Member();
    const log = new LogWriter();
    const version = (ver: string): string =>
      codeOf(
        member.apply(
          log.message(RequestField.CLUSTER_VERSION_SET, ClusterVersionSetRequest, { ver }),
        ),
      );
    expect(version('3.6.0')).toBe('ok');
    expect(version('3.x')).toBe('unknown-request');
    member.apply(log.message(RequestField.FEATURE_SET, FeatureSet, { feature: 1 }));
    member.apply(log.message(RequestField.FEATURE_SET, FeatureSet, { feature: 0 }));
    member.write();
    const machine = member.load();
    expect([machine.clusterVersion, machine.feature]).toEqual(['3.6.0', 1]);
  });
});

describe('sessions', () => {
  const under = (sequence: number, lowestUnanswered: number): object => ({
    session: 5n,
    sequence,
    lowestUnanswered,
  });

  test('a duplicate write gets the same response, even after a restart', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.openSession(5n));
    const first = member.apply(log.put('a', '1', 0n, under(1, 1))).result;
    const second = member.apply(log.put('a', '1', 0n, under(1, 1)));
    expect(second.result).toEqual(first);
    expect(second.events).toEqual([]);
    member.write();
    member.load();
    expect(member.apply(log.put('a', '1', 0n, under(1, 1))).result).toEqual(first);
    expect(member.machine.store.revision).toBe(2);
  });

  test('a duplicate of a failed write gets the same error, even if it would now succeed', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.openSession(5n));
    expect(codeOf(member.apply(log.put('a', '1', 77n, under(1, 1))))).toBe('lease-not-found');
    member.apply(log.grant(77n));
    expect(codeOf(member.apply(log.put('a', '1', 77n, under(1, 1))))).toBe('lease-not-found');
    expect(member.machine.store.revision).toBe(1);
  });

  test('rejects an unknown session and a sequence number below the mark', () => {
    const member = new Member();
    const log = new LogWriter();
    expect(codeOf(member.apply(log.put('a', '1', 0n, under(1, 1))))).toBe('session-unknown');
    member.apply(log.openSession(5n));
    member.apply(log.put('a', '1', 0n, under(4, 4)));
    expect(codeOf(member.apply(log.put('a', '1', 0n, under(3, 3))))).toBe('sequence-too-low');
    expect(codeOf(member.apply(log.put('a', '1', 0n, under(6, 7))))).toBe('sequence-too-low');
    expect(member.machine.store.revision).toBe(2);
  });

  test('stores only the revision of an oversized response', () => {
    const member = new Member({ sessions: { ...SESSION_LIMITS, responseBytesMax: 0 } });
    const log = new LogWriter();
    member.apply(log.openSession(5n));
    member.apply(log.put('a', 'x'.repeat(50)));
    const withPrevious = (header: object): Applied =>
      member.apply(log.request(RequestField.PUT, encodePutPrevKv(), header as never));
    const first = withPrevious(under(1, 1)).result;
    expect(member.response(first).length).toBeGreaterThan(4);
    expect(withPrevious(under(1, 1)).result).toEqual({ ok: true, revision: 3, body: null });
  });
});

/** Encodes a put of a=1 with prev_kv. */
function encodePutPrevKv(): Uint8Array {
  return new Uint8Array([0x0a, 1, 0x61, 0x12, 1, 0x31, 0x20, 1]);
}

test('a trace context in the header affects neither the state nor the responses', () => {
  const [plain, traced] = [new Member(), new Member()];
  const replies = [plain, traced].map((member, i) => {
    const log = new LogWriter();
    const header = i === 0 ? {} : { trace: new Uint8Array(TRACE_CONTEXT_BYTES).fill(7) };
    const session = { session: 5n, sequence: 1, lowestUnanswered: 1, ...header };
    const entries = [
      log.openSession(5n),
      log.put('a', 'v', 0n, header),
      log.put('b', 'w', 0n, session),
    ];
    return entries.map((entry) => member.apply(entry).result);
  });
  expect(replies[0]).toEqual(replies[1]);
  expect(plain.hash()).toBe(traced.hash());
});

test('the state hash ignores locally cached compaction hashes', () => {
  const steady = new Member();
  const restarted = new Member();
  const log = new LogWriter();
  for (const entry of [log.put('a'), log.put('b'), log.delete('a'), log.put('b'), log.compact(3)]) {
    for (const member of [steady, restarted]) member.apply(entry);
  }
  const atTheEnd = log.compact(5);
  for (const member of [steady, restarted]) {
    member.compactAll();
    member.apply(atTheEnd);
    member.write();
  }
  restarted.load();
  for (const member of [steady, restarted]) member.compactAll();
  expect(restarted.hash()).toBe(steady.hash());
});

describe('loading', () => {
  test('rejects an unsupported format version', () => {
    const member = new Member();
    member.apply(new LogWriter().put('a'));
    member.write();
    const key = encodeUtf8('Mformat');
    const value = new Uint8Array([0, 0, 0, 0, 0, 0, 0, 9]);
    member.engine.write([{ type: 'put', key, value }], () => undefined);
    member.tasks.run();
    expect(() => member.load()).toThrow(
      'state: unsupported format 9; this build supports format 1',
    );
  });

  test('rejects rows without a format version', () => {
    const member = new Member();
    member.apply(new LogWriter().grant(1n));
    member.write();
    const lo = encodeUtf8('M');
    const hi = encodeUtf8(prefixEnd('M') as string);
    member.engine.write([{ type: 'delete-range', lo, hi }], () => undefined);
    member.tasks.run();
    expect(() => member.load()).toThrow('state: missing format version');
  });
});
