import { EMPTY_BYTES, type EngineOp, NO_PROBE, assertDefined } from '@conclave/base';
import { v2StoreOf } from '@conclave/v2-service';
import {
  AuthRoleAddRequest,
  ClusterMemberAttrSetRequest,
  FeatureSet,
  RecoveryStart,
  RequestField,
} from '@conclave/wire';
import type { Command } from './apply/command.js';
import { Feature, digestState, followsUnknownGap, revisionBound } from './index.js';
import { Recovery, recoveryRow } from './recovery.js';
import { LogWriter, Member } from './testing/member.js';

const BOUND = revisionBound(Date.UTC(2027, 0, 1));

/** One member at revision 2, whose recovery has started. */
function recovering(request: Partial<RecoveryStart> = {}, feature: number = Feature.REVISION_GAP) {
  const [member, log] = [new Member(), new LogWriter()];
  const publish = (bound: number): void => {
    const fields = { memberID: 1n, incarnation: 1n, feature, revisionBound: bound };
    member.apply(
      log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, fields),
    );
  };
  const start = (): void => {
    const fields = { skipsRevisions: true, ...request };
    member.apply(log.message(RequestField.RECOVERY_START, RecoveryStart, fields));
  };
  member.apply(log.add(1n));
  publish(BOUND);
  member.apply(log.message(RequestField.FEATURE_SET, FeatureSet, { feature }));
  member.apply(log.message(RequestField.AUTH_ROLE_ADD, AuthRoleAddRequest, { name: 'role' }));
  member.apply(log.put('a'));
  start();
  return { member, log, publish, start, write: () => member.apply(log.put('b')) };
}

test('the first member to publish decides the next revision, and no write precedes it', () => {
  const { member, publish, write } = recovering();
  member.write();
  member.load();
  expect(write().result).toEqual({ ok: false, code: 'recovering', revision: 2 });
  publish(BOUND);
  publish(BOUND + 500);
  expect(member.machine.store.revision).toBe(2);
  const hash = member.hash();
  member.write();
  member.load();
  expect(member.hash()).toBe(hash);
  expect(write()).toMatchObject({ revision: BOUND + 1, crossedGap: BOUND });
  expect(write()).toMatchObject({ revision: BOUND + 2, crossedGap: null });
});

test('the auth revision and the v2 index skip too', () => {
  const { member, publish } = recovering();
  publish(BOUND);
  member.write();
  const { auth, v2 } = member.load();
  expect(auth.revision).toBeGreaterThan(BOUND);
  expect(v2StoreOf({ v2 }).index).toBe(BOUND);
});

test('a crossing advances the revision once', () => {
  const { member, log, publish, write } = recovering();
  publish(BOUND);
  const cross = () => member.apply(log.request(RequestField.GAP_CROSS, EMPTY_BYTES));
  expect(cross()).toMatchObject({ revision: BOUND, crossedGap: BOUND });
  expect(cross()).toMatchObject({ revision: BOUND, crossedGap: null });
  expect(write().revision).toBe(BOUND + 1);
});

test('if the clock is behind, the gap still ends above every known revision', () => {
  const { member, publish, start, write } = recovering({ highestRevision: 7_000 });
  publish(revisionBound(0));
  expect(write().revision).toBe(1_000_007_001);
  start();
  publish(5);
  expect(write().revision).toBeGreaterThan(2_000_007_001);
  expect(member.machine.store.gaps.isSkipped(7_000)).toBe(true);
});

test('a recovery without a gap still gets a stamp', () => {
  const { member, publish, write } = recovering({ skipsRevisions: false });
  publish(BOUND);
  expect([write().revision, member.machine.recoveryStamp]).toEqual([3, BOUND]);
});

test('below feature number 11, a recovery stores nothing', () => {
  const { member, publish, write } = recovering({}, Feature.EPOCHS);
  publish(BOUND);
  expect([write().revision, member.machine.recoveryStamp]).toEqual([3, null]);
  member.write();
  const keys = member.engine.dump().map(({ key }) => String.fromCharCode(...key));
  expect(keys.filter((key) => key === 'g' || key === 'Mrecovery')).toEqual([]);
});

test('revisions have at most 14 digits until 2040, and stay exact with any clock', () => {
  expect(String(revisionBound(Date.UTC(2040, 0, 1)))).toHaveLength(14);
  expect(revisionBound(Number.MAX_SAFE_INTEGER)).toBeLessThan(2 ** 52);
});

test('members that were restored with different --revision-gap values have different digests', () => {
  const digests = [true, true, false].map((skipsRevisions) => {
    const { member } = recovering({ skipsRevisions });
    let found = 0;
    member.write();
    digestState(member.machine, member.engine, (_failure, digest) => (found = digest));
    member.tasks.run();
    return found;
  });
  expect([digests[1] === digests[0], digests[2] === digests[0]]).toEqual([true, false]);
});

test('the reported term continues from the clock, whatever the term of Raft is', () => {
  const { member, publish, start } = recovering({ skipsRevisions: false }, Feature.TERM_GAP);
  const terms = [BOUND, BOUND + 1_000_000, 5, 2 ** 51].map((bound) => {
    start();
    publish(bound);
    member.write();
    const { appliedTerm, termOffset } = member.load();
    return appliedTerm + termOffset;
  });
  expect(terms).toEqual([126_144_000, 126_144_010, 126_144_010, 2_100_000_000]);
});

test('a recovery before feature number 13 skips terms only when the upgrade is finalized', () => {
  const { member, log, publish, write } = recovering({ removedStandbys: 1, revisionBound: BOUND });
  expect(write().result).toMatchObject({ code: 'recovering' });
  publish(BOUND);
  const support = { memberID: 1n, feature: Feature.TERM_GAP };
  member.apply(
    log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, support),
  );
  expect([member.machine.termOffset, member.machine.missingStandbys]).toEqual([0, 0]);
  member.apply(log.message(RequestField.FEATURE_SET, FeatureSet, { feature: Feature.TERM_GAP }));
  expect(member.machine.appliedTerm + member.machine.termOffset).toBe(126_144_000);
});

test('a recovery in a running cluster completes at once, and ends the sessions begun until then', () => {
  const { member, write } = recovering({ revisionBound: BOUND }, Feature.TERM_GAP);
  expect([write().revision, member.machine.writeIdHorizonMs]).toEqual([
    BOUND + 1,
    Date.UTC(2027, 0, 1),
  ]);
});

test('opens a row that was saved with feature number 13', () => {
  const { member } = recovering({}, Feature.TERM_GAP);
  member.write();
  const [key, value] = [
    Buffer.from('Mrecovery-effects'),
    Buffer.from('000000000784cdfe0000000000000002', 'hex'),
  ];
  member.engine.write([{ type: 'put', key, value }], () => {});
  member.tasks.run();
  const { termOffset, missingStandbys } = member.load();
  expect([termOffset, missingStandbys]).toEqual([126_143_998, 2]);
});

test('only a revision that the clock can have produced follows an unknown gap', () => {
  const claims = [1_000_000, 2 ** 32, BOUND, 2 * BOUND, 2 ** 63];
  expect(claims.filter((one) => followsUnknownGap(one, 22, Date.UTC(2027, 0, 1)))).toEqual([BOUND]);
});

test('the limits of an unknown gap are inclusive', () => {
  const nowMs = Date.UTC(2027, 0, 1);
  const latest = revisionBound(nowMs + 86_400_000);
  const follows = (claimed: number, current = 0) => followsUnknownGap(claimed, current, nowMs);
  expect([follows(1e12 - 1), follows(1e12)]).toEqual([false, true]);
  expect([follows(BOUND, BOUND - 99_999), follows(BOUND, BOUND - 100_000)]).toEqual([false, true]);
  expect([follows(latest), follows(latest + 1)]).toEqual([true, false]);
});

describe('Recovery', () => {
  const SKIP = { skipsRevisions: true, highestRevision: 50 };

  function started(request = SKIP) {
    const { machine } = new Member();
    const recovery = new Recovery(machine);
    recovery.start(request);
    return { recovery, gaps: () => machine.store.gaps };
  }

  function takeOps(recovery: Recovery): EngineOp[] {
    const ops: EngineOp[] = [];
    recovery.takeOps(ops);
    return ops;
  }

  test('blocks the commands that issue a number, and no others', () => {
    const { recovery } = started();
    const issuing = ['write', 'lease-revoke', 'lease-expire', 'v2', 'auth'];
    const types = [...issuing, 'publish', 'lease-grant', 'compaction'];
    expect(types.filter((type) => recovery.blocks({ type } as Command))).toEqual(issuing);
  });

  test.each([
    [51, 51, ['info']],
    [50, 1_000_000_050, ['warn', 'info']],
  ])('with the bound %d ends the gap at %d, and logs %j', (bound, end, levels) => {
    const { recovery, gaps } = started();
    const log = jest.fn();
    recovery.complete(bound, false, { ...NO_PROBE, log });
    expect([gaps().last?.end, recovery.stamp]).toEqual([end, end]);
    expect(log.mock.calls.map(([level]) => level)).toEqual(levels);
    expect(log.mock.lastCall[2]).toMatchObject({ 'next-revision': end + 1 });
  });

  test('skips nothing during an import, and still raises the stamp without a clock', () => {
    const { recovery, gaps } = started();
    recovery.complete(0, true, NO_PROBE);
    expect([gaps().last, recovery.stamp]).toEqual([null, 1]);
  });

  test('writes its row once after each change', () => {
    const { recovery } = started();
    expect(takeOps(recovery)).toEqual([{ type: 'put', ...recoveryRow(0, SKIP) }]);
    expect(takeOps(recovery)).toEqual([]);
    recovery.complete(70, false, NO_PROBE);
    expect(takeOps(recovery)).toEqual([{ type: 'put', ...recoveryRow(70, null) }]);
  });

  /** Its stamp stands for the term 1,000, and its rows have been written. */
  function completed(): Recovery {
    const { recovery } = started();
    recovery.complete(100_000_000, false, NO_PROBE);
    takeOps(recovery);
    return recovery;
  }

  test('skips terms only if the reported term is below that of the stamp', () => {
    const recovery = completed();
    const skip = (raftTerm: number): number[] => {
      recovery.skipTerms(raftTerm);
      return [recovery.termOffset, takeOps(recovery).length];
    };
    expect([skip(1_000), skip(10), skip(10), skip(20)]).toEqual([
      [0, 0],
      [990, 2],
      [990, 0],
      [990, 0],
    ]);
  });

  test('counts the missing standbys down to 0, and writes each change', () => {
    const recovery = completed();
    const add = (change: number): number[] => {
      recovery.addMissingStandbys(change);
      return [recovery.missingStandbys, takeOps(recovery).length];
    };
    expect([add(-1), add(2), add(-1), add(-5)]).toEqual([
      [0, 0],
      [2, 2],
      [1, 2],
      [0, 2],
    ]);
  });

  test('restores the row of its effects, and rejects an invalid one', () => {
    const saved = completed();
    saved.skipTerms(10);
    saved.addMissingStandbys(1);
    const row = assertDefined(saved.rows()[1], 'the row of the effects');
    const recovery = completed();
    const invalid = { ...row, value: EMPTY_BYTES };
    expect(recovery.restoreEffects(invalid)).toBe('state: invalid recovery row');
    expect(recovery.restoreEffects(row)).toBeNull();
    expect(recovery.rows()).toEqual(saved.rows());
  });

  test.each([
    [0, SKIP],
    [7, { ...SKIP, skipsRevisions: false }],
    [7, null],
  ])('restores the stamp %d and the request %j', (stamp, request) => {
    const { recovery } = started();
    recovery.reset();
    expect([recovery.rows(), takeOps(recovery)]).toEqual([[], []]);
    const row = recoveryRow(stamp, request);
    expect(recovery.restore(row)).toBeNull();
    expect(recovery.rows()).toEqual([row]);
    expect(recovery.restore({ ...row, value: EMPTY_BYTES })).toBe('state: invalid recovery row');
  });
});
