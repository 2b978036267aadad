import {
  ClusterMemberAttrSetRequest,
  FeatureSet,
  RecoveryStart,
  RequestField,
  V2Request,
} from '@conclave/wire';
import { FEATURE_SUPPORTED } from './features.js';
import { LogWriter, Member } from './testing/member.js';
import { V2_UNSUPPORTED } from './v2-state.js';

/** A member with the v2 API and one without it, which have applied the same entries. */
function newCluster() {
  const [full, core] = [new Member(), new Member({ hasV2: false })];
  const log = new LogWriter();
  const publish = (revisionBound: number) =>
    log.message(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest, {
      memberID: 1n,
      feature: FEATURE_SUPPORTED,
      revisionBound,
    });
  const entries = [
    log.add(1n),
    publish(0),
    log.message(RequestField.FEATURE_SET, FeatureSet, { feature: FEATURE_SUPPORTED }),
  ];
  for (const entry of entries) for (const member of [full, core]) member.apply(entry);
  const putV2 = () => log.message(RequestField.V2, V2Request, { method: 'PUT', path: '/a' });
  return { full, core, log, publish, putV2 };
}

test('without v2 data, the state is the same with and without the v2 API', () => {
  const { full, core, log, publish } = newCluster();
  expect(core.machine.v2.rows()).toHaveLength(1);
  expect(core.hash()).toBe(full.hash());
  const before = core.machine.v2.rows();
  const recovery = log.message(RequestField.RECOVERY_START, RecoveryStart, {
    skipsRevisions: true,
  });
  for (const entry of [recovery, publish(5_000_000), log.put('a')]) {
    for (const member of [full, core]) member.apply(entry);
  }
  expect(core.machine.v2.rows()).not.toEqual(before);
  core.write();
  core.load();
  expect(core.hash()).toBe(full.hash());
});

test('without the v2 API, a v2 entry stops the state machine and is not applied', () => {
  const { core, putV2 } = newCluster();
  const entry = putV2();
  expect(() => core.apply(entry)).toThrow(V2_UNSUPPORTED);
  expect([core.failure, core.machine.appliedIndex]).toEqual([V2_UNSUPPORTED, entry.index - 1]);
});

test('without the v2 API, a state with v2 keys does not load', () => {
  const { full, core, putV2 } = newCluster();
  full.apply(putV2());
  core.engine.write(full.machine.takeBatch().ops, () => undefined);
  core.tasks.run();
  expect(() => core.load()).toThrow(V2_UNSUPPORTED);
});
