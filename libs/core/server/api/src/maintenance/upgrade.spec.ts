import { FEATURE_SUPPORTED as NEW } from '@conclave/statemachine';
import { ClusterMemberAttrSetRequest, FeatureSet, RequestField } from '@conclave/wire';
import { bareProposal } from '../context.js';
import { Bench } from '../testing/bench.js';
import { MEMBER_ID } from '../testing/fake-replica.js';

/** The fake replica serves at any number, so this stands for the previous release. */
const OLD = NEW - 1;
const FINALIZE = '/conclave.Upgrade/Finalize';
const HOLD = '/conclave.Upgrade/Hold';
const NOTHING_TO_HOLD = /^9 conclave: there is no upgrade to hold/;

function publish({ replica }: Bench, memberID: bigint, name: string, feature: number): void {
  const memberAttributes = { name, clientUrls: [] };
  const request = { memberID, memberAttributes, incarnation: 1n, feature };
  const body = ClusterMemberAttrSetRequest.encode(ClusterMemberAttrSetRequest.create(request));
  replica.applyNow(RequestField.CLUSTER_MEMBER_ATTR_SET, body);
}

function upgraded(): Bench {
  const bench = new Bench();
  bench.replica.raiseFeature(OLD);
  publish(bench, MEMBER_ID, 'one', NEW);
  return bench;
}

test('Finalize overrides a hold, and is idempotent', () => {
  const bench = upgraded();
  expect(bench.ok(HOLD)).toMatchObject({ feature: OLD });
  expect(bench.replica.machine.upgrade.isHeld).toBe(true);
  expect(bench.ok(FINALIZE)).toMatchObject({ previousFeature: OLD, feature: NEW });
  expect(bench.ok(FINALIZE)).toMatchObject({ previousFeature: NEW, feature: NEW });
  expect(bench.status(HOLD)).toMatch(NOTHING_TO_HOLD);
});

test('Finalize names every member that prevents it', () => {
  const bench = upgraded();
  for (const id of [20n, 21n, 22n]) bench.replica.addMember(id, '', true);
  publish(bench, 20n, 'two', OLD);
  publish(bench, 21n, 'three', NEW);
  expect(bench.status(FINALIZE)).toContain(
    'two runs an older release; three is not connected; 16 has never started',
  );
  expect(bench.replica.machine.feature).toBe(OLD);
});

test('Hold fails if the leader proposed finalization before it applied the hold', () => {
  const bench = upgraded();
  const { replica } = bench;
  const propose = replica.propose.bind(replica);
  replica.propose = (proposal, timeoutMs, done) => {
    if (replica.machine.upgrade.isHeld) {
      const body = FeatureSet.encode({ feature: NEW, report: null });
      propose(bareProposal(RequestField.FEATURE_SET, body), timeoutMs, () => undefined);
    }
    return propose(proposal, timeoutMs, done);
  };
  expect(bench.status(HOLD)).toMatch(NOTHING_TO_HOLD);
});
