import { Random, encodeUtf8 } from '@conclave/base';
import {
  ClusterMemberAttrSetRequest,
  type Entry,
  FeatureSet,
  LeaseCheckpointRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RequestField,
  type ResponseOp,
  SortTarget,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import { FEATURE_SUPPORTED, Feature, featureTooLow } from './index.js';
import { LogWriter, Member } from './testing/member.js';
import type { Applied } from './types.js';

function code(applied: Applied): string {
  return applied.result.ok ? 'ok' : applied.result.code;
}

function raise(log: LogWriter, feature: number): Entry {
  return log.message(RequestField.FEATURE_SET, FeatureSet, { feature });
}

function publish(log: LogWriter, memberID: bigint, feature: number): Entry {
  return log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, {
    memberID,
    memberAttributes: { name: `m${memberID}`, clientUrls: [] },
    incarnation: memberID,
    feature,
  });
}

function checkpoint(
  log: LogWriter,
  leases: readonly (readonly [bigint, number])[],
  measured: { term?: number; index?: number } = {},
): Entry {
  return log.message(RequestField.LEASE_CHECKPOINT, LeaseCheckpointRequest, {
    checkpoints: leases.map(([ID, remainingTTL]) => ({ ID, remainingTTL })),
    term: measured.term ?? log.term,
    index: measured.index ?? log.index,
  });
}

test('features are numbered from 1 without gaps, up to what this build supports', () => {
  // The features of one release can share a number.
  const numbers = [...new Set(Object.values(Feature))];
  expect(numbers).toEqual(numbers.map((_, i) => i + 1));
  expect(numbers.length).toBe(FEATURE_SUPPORTED);
});

describe("the cluster's feature number", () => {
  test('is raised only when every member, including learners, has published support', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(log.add(1n));
    member.apply(log.add(2n));
    expect(code(member.apply(raise(log, 1)))).toBe('feature-not-supported');
    member.apply(publish(log, 1n, 1));
    expect(code(member.apply(raise(log, 1)))).toBe('feature-not-supported');
    member.apply(publish(log, 2n, 1));
    member.apply(log.addLearner(3n));
    expect(code(member.apply(raise(log, 1)))).toBe('feature-not-supported');
    member.apply(publish(log, 3n, 1));
    // Member 2 has been downgraded in the meantime.
    member.apply(publish(log, 2n, 0));
    expect(code(member.apply(raise(log, 1)))).toBe('feature-not-supported');
    expect(member.machine.feature).toBe(0);
    member.apply(publish(log, 2n, 7));
    expect(code(member.apply(raise(log, 1)))).toBe('ok');
    expect(member.machine.feature).toBe(1);
    member.write();
    const loaded = member.load();
    expect([loaded.feature, loaded.members.map((m) => m.feature)]).toEqual([1, [1, 7, 1]]);
  });

  test('is not lowered by a later entry', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(raise(log, 3));
    member.apply(raise(log, 1));
    member.write();
    expect([member.machine.feature, member.load().feature]).toEqual([3, 3]);
  });

  test('is not raised beyond what a leaving member supports', () => {
    const member = new Member({ featureSupported: 3 });
    const log = new LogWriter();
    for (const id of [1n, 2n]) {
      member.apply(log.add(id));
      member.apply(publish(log, id, 2));
    }
    expect(code(member.apply(raise(log, 2)))).toBe('ok');
    member.apply(publish(log, 1n, 3));
    member.apply(log.leave(2n));
    expect(code(member.apply(raise(log, 3)))).toBe('feature-not-supported');
    member.apply(log.confChange([]));
    member.apply(log.remove(2n));
    expect(code(member.apply(raise(log, 3)))).toBe('ok');
  });

  test('stops an older build before it applies the entry, with an explanation', () => {
    const member = new Member({ featureSupported: 0 });
    const log = new LogWriter();
    member.apply(log.add(1n));
    member.apply(publish(log, 1n, 1));
    const entry = raise(log, 1);
    expect(() => member.apply(entry)).toThrow(featureTooLow(1, 0));
    expect(member.failure).toContain('this build supports up to 0; run a release that supports 1');
    expect([member.machine.appliedIndex, member.machine.feature]).toEqual([2, 0]);
  });

  test('does not stop an older build if the entry is rejected', () => {
    const member = new Member({ featureSupported: 0 });
    const log = new LogWriter();
    member.apply(log.add(1n));
    member.apply(publish(log, 1n, 0));
    expect(code(member.apply(raise(log, 99)))).toBe('feature-not-supported');
    expect(member.failure).toBeNull();
  });

  test('prevents an older build from loading the state', () => {
    const settings = { featureSupported: 1 };
    const member = new Member(settings);
    const log = new LogWriter();
    member.apply(raise(log, 1));
    member.write();
    settings.featureSupported = 0;
    expect(() => member.load()).toThrow(featureTooLow(1, 0));
  });
});

test('errors follow etcd 3.7 once the feature is enabled, and keys-only reads keep the lease', () => {
  const member = new Member();
  const log = new LogWriter();
  for (const entry of [log.grant(7n), log.put('a', 'v', 7n), log.put('b', 'w', 7n)]) {
    member.apply(entry);
  }
  const all = { key: encodeUtf8('a'), rangeEnd: encodeUtf8('c'), keysOnly: true };
  const leases = (body: Uint8Array | null): bigint[] =>
    RangeResponse.decode(body as Uint8Array).kvs.map((kv) => kv.lease);
  const read = (sortTarget: SortTarget): bigint[] => {
    let reported: bigint[] = [];
    member.machine.store.range(RangeRequest.create({ ...all, sortTarget }), (result) => {
      if (result.ok) reported = leases(result.body);
    });
    member.tasks.run();
    return reported;
  };
  /** The same read in a write transaction. */
  const readInTxn = (): bigint[] => {
    const requestRange = RangeRequest.create(all);
    const requestPut = PutRequest.create({ key: encodeUtf8('z') });
    const success = [
      { request: { $case: 'requestPut' as const, requestPut } },
      { request: { $case: 'requestRange' as const, requestRange } },
    ];
    const { result } = member.apply(log.message(RequestField.TXN, TxnRequest, { success }));
    const { response } = TxnResponse.decode(member.response(result)).responses[1] as ResponseOp;
    return response?.$case === 'responseRange'
      ? response.responseRange.kvs.map((kv) => kv.lease)
      : [];
  };
  /** A put for which both the lease and the key are missing. */
  const rejection = (): string => {
    const requestPut = PutRequest.create({ key: encodeUtf8('no'), lease: 9n, ignoreValue: true });
    const success = [{ request: { $case: 'requestPut' as const, requestPut } }];
    return code(member.apply(log.message(RequestField.TXN, TxnRequest, { success })));
  };
  member.apply(raise(log, Feature.AUTH));
  expect(rejection()).toBe('key-not-found');
  expect([read(SortTarget.KEY), readInTxn()]).toEqual([
    [7n, 7n],
    [7n, 7n],
  ]);
  member.apply(raise(log, Feature.ETCD_3_7));
  expect(rejection()).toBe('lease-not-found');
  expect([read(SortTarget.KEY), readInTxn()]).toEqual([
    [7n, 7n],
    [7n, 7n],
  ]);
  expect(read(SortTarget.VALUE)).toEqual([7n, 7n]);
  member.write();
  member.load();
  expect(rejection()).toBe('lease-not-found');
});

describe('lease checkpoints (feature 1)', () => {
  test('are unknown without the feature and leave the state unchanged', () => {
    const [plain, requested] = [new Member(), new Member()];
    for (const member of [plain, requested]) {
      const log = new LogWriter();
      member.apply(log.grant(7n, 600));
      const entry = checkpoint(log, [[7n, 100]]);
      if (member === requested) expect(code(member.apply(entry))).toBe('unknown-request');
      else member.apply({ ...log.empty(), index: entry.index });
    }
    expect(requested.machine.leases.view(7n, 0)).toMatchObject({ checkpointed: 0, freshIndex: 0 });
    expect(requested.hash()).toBe(plain.hash());
  });

  test('survive a restart, are limited to the TTL, and can be reset', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(raise(log, 1));
    member.apply(log.grant(7n, 600));
    member.apply(log.grant(8n, 600));
    member.apply(
      checkpoint(log, [
        [7n, 100],
        [8n, 9_999],
        [99n, 5],
      ]),
    );
    member.write();
    const { leases } = member.load();
    expect([leases.view(7n, 0)?.checkpointed, leases.view(8n, 0)?.checkpointed]).toEqual([
      100, 600,
    ]);
    leases.promote(0, 1_000);
    expect(leases.view(7n, 0)).toMatchObject({ ttl: 600, remaining: 101 });
    member.apply(checkpoint(log, [[7n, 0]]));
    member.write();
    const again = member.load().leases;
    again.promote(0, 0);
    expect(again.view(7n, 0)?.remaining).toBe(600);
  });

  test('are ignored if measured in another term or before a grant or reset', () => {
    const member = new Member();
    const log = new LogWriter();
    member.apply(raise(log, 1));
    member.apply(log.grant(7n, 600));
    const granted = log.index;
    member.apply(checkpoint(log, [[7n, 10]], { term: 1 }));
    member.apply(checkpoint(log, [[7n, 10]], { index: granted - 1 }));
    expect(member.machine.leases.view(7n, 0)?.checkpointed).toBe(0);
    member.apply(checkpoint(log, [[7n, 10]], { index: granted }));
    expect(member.machine.leases.view(7n, 0)?.checkpointed).toBe(10);
    const before = log.index;
    member.apply(checkpoint(log, [[7n, 0]]));
    member.apply(checkpoint(log, [[7n, 9]], { index: before }));
    expect(member.machine.leases.view(7n, 0)?.checkpointed).toBe(0);
    // The ID is reused while a checkpoint of the old lease is in flight.
    const old = log.index;
    member.apply(log.revoke(7n));
    member.apply(log.grant(7n, 600));
    member.apply(checkpoint(log, [[7n, 9]], { index: old }));
    expect(member.machine.leases.view(7n, 0)?.checkpointed).toBe(0);
  });

  test('produce the same rows on a member that restarts frequently', () => {
    const seed = Number(process.env['SEED'] ?? 20_261_122);
    const random = new Random(seed);
    const [steady, restarted] = [new Member(), new Member()];
    const log = new LogWriter();
    for (let step = 0; step < 400; step++) {
      const id = BigInt(1 + random.below(5));
      const kind = random.below(10);
      let entry: Entry;
      if (step === 100) entry = raise(log, 1);
      else if (kind < 3) entry = log.grant(id, 100 + random.below(100));
      else if (kind < 4) entry = log.revoke(id);
      else {
        const index = Math.max(0, log.index - random.below(4));
        entry = checkpoint(log, [[id, random.below(120)]], { index });
      }
      for (const member of [steady, restarted]) member.apply(entry);
      if (!random.chance(0.1)) continue;
      restarted.write();
      restarted.load();
      if (restarted.hash() !== steady.hash()) throw new Error(`step ${step}, seed ${seed}`);
    }
    expect(restarted.hash()).toBe(steady.hash());
  });
});

describe('joint removal (feature 2)', () => {
  /** Returns a two-member cluster at `feature` after the second member starts to leave. */
  function left(feature: number): Member {
    const member = new Member();
    const log = new LogWriter();
    if (feature > 0) member.apply(raise(log, feature));
    for (const id of [1n, 2n]) member.apply(log.add(id));
    expect(code(member.apply(log.leave(2n)))).toBe('ok');
    return member;
  }

  test('without the feature, the entry only demotes the member, as on an older build', () => {
    const { members, leaving } = left(Feature.JOINT_REMOVAL - 1).machine;
    expect([members.map((m) => [m.id, m.isLearner]), leaving]).toEqual([
      [
        [1n, false],
        [2n, true],
      ],
      [],
    ]);
  });

  test('with the feature, the member is marked as leaving', () => {
    const { members, leaving } = left(Feature.JOINT_REMOVAL).machine;
    expect([members.map((m) => m.id), leaving.map((m) => m.id)]).toEqual([[1n], [2n]]);
  });
});
