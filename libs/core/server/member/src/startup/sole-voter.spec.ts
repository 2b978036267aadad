import { NO_PROBE } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { FEATURE_MIN, type GapMode, StateMachine } from '@conclave/statemachine';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import {
  ClusterMemberAttrSetRequest,
  EntryType,
  FeatureSet,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { newClusterLog } from './initial-log.js';
import { becomeSoleVoter } from './sole-voter.js';

/** Forces the first of two members, whose release supported `feature`, and starts it. */
function forced(feature: number, gap: GapMode, epochId: number | null = null): StateMachine {
  const members = [1n, 2n].map((id) => ({ id, name: '', peerURLs: [`http://m${id}:2380`] }));
  const entries = [...newClusterLog(members).entries];
  const add = (field: number, body: Uint8Array): void => {
    const data = encodeInternalRaftRequest(RequestHeader.create({}), field, body);
    const term = entries.at(-1)?.term ?? 1;
    entries.push({ term, index: entries.length + 1, type: EntryType.NORMAL, data });
  };
  const publish = (memberID: bigint, supported: number): void => {
    const fields = { memberID, incarnation: memberID, feature: supported, revisionBound: 5_000 };
    const request = ClusterMemberAttrSetRequest.create(fields);
    add(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest.encode(request));
  };
  for (const { id } of members) publish(id, feature);
  add(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null }));
  const append: DurableLog['append'] = (write) => void entries.push(...write.entries);
  const log = { hardState: { term: 1 }, lastIndex: entries.length, append } as DurableLog;
  becomeSoleVoter(
    { log, clusterId: 7n, memberId: 1n, incarnation: 1n },
    { gap, epochId, feature },
    NO_PROBE,
    () => {},
  );
  publish(1n, FEATURE_MIN);

  const scheduler = new TaskQueue();
  const ports = { engine: new MemoryEngine(scheduler), scheduler, probe: NO_PROBE };
  const machine = new StateMachine({ store: {} }, ports);
  machine.load(() => undefined);
  scheduler.run();
  for (const entry of entries) {
    machine.prefetch(entry, () => undefined);
    if (machine.apply(entry, 0).confChange?.change) machine.confStateChanged(machine.confState);
  }
  return machine;
}

test.each<[number, GapMode, number, number]>([
  [14, 'on', 14, 5_001],
  [14, 'off', 14, 2],
  [10, 'on', 14, 5_001],
  [10, 'off', 14, 2],
  [10, 'finalize', 14, 5_001],
])(
  'feature number %i with --revision-gap=%s becomes %i, and the next write gets revision %i',
  (before, gap, after, revision) => {
    const { feature, store } = forced(before, gap);
    expect([feature, store.gaps.writeAfter(store.revision)]).toEqual([after, revision]);
  },
);

test('no forced entry belongs to the epoch of the previous leader', () => {
  // The log had five entries of term 1.
  expect(forced(10, 'on', 77).timeline.epochs).toEqual([{ index: 6, term: 2, id: 77 }]);
  expect(forced(9, 'on', null).timeline.epochs).toEqual([]);
});
