import type { EngineOp } from '@conclave/base';
import { UpgradeReport } from '@conclave/wire';
import { AUTOMATIC_FEATURE_MAX as OLD, FEATURE_SUPPORTED as NEW } from './features.js';
import { UpgradeProgress } from './upgrade-progress.js';

const members = [1n, 2n].map((id) => ({ id, incarnation: id, feature: NEW }));
const [first] = members as [(typeof members)[0]];
let feature: number;

function progressOf(...reports: Partial<UpgradeReport>[]): UpgradeProgress {
  const ports = { featureSupported: NEW, feature: () => feature, members: () => members };
  const progress = new UpgradeProgress(ports);
  for (const [i, fields] of reports.entries()) {
    progress.record(UpgradeReport.create({ memberID: BigInt(i + 1), feature: NEW, ...fields }));
  }
  return progress;
}

const DUE = { runMs: 5, delayMs: 5 };
const decision = (one: UpgradeProgress): number[] => [one.remainingMs, one.automaticFeature()];

beforeEach(() => {
  feature = OLD;
});

test('the member with the most time left decides, and one can prevent finalization', () => {
  expect(decision(progressOf(DUE, DUE))).toEqual([0, NEW]);
  expect(decision(progressOf(DUE, { runMs: 5, delayMs: 8 }))).toEqual([3, OLD]);
  expect(decision(progressOf(DUE, { runMs: 5, delayMs: 0 }))).toEqual([Infinity, OLD]);
  expect(decision(progressOf(DUE))).toEqual([Infinity, OLD]);
  expect(decision(progressOf({ ...DUE, held: true }, DUE))).toEqual([Infinity, OLD]);
});

test('reports from before a start or from the stored row may predate a hold, and do not count', () => {
  const progress = progressOf(DUE, DUE);
  progress.memberStarted(first, NEW);
  expect(decision(progress)).toEqual([0, OLD]);
  const ops: EngineOp[] = [];
  progress.takeOps(ops);
  const loaded = progressOf();
  for (const op of ops) if (op.type === 'put') loaded.restore(op);
  expect(decision(loaded)).toEqual([0, OLD]);
});

test('finalization ends the hold, and a late report does not restore it', () => {
  const progress = progressOf({ held: true });
  feature = NEW;
  progress.featureRaised();
  progress.record(UpgradeReport.create({ feature: NEW, held: true }));
  const ops: EngineOp[] = [];
  progress.takeOps(ops);
  expect([progress.isPending, progress.isHeld, ops[0]?.type]).toEqual([false, false, 'delete']);
});

test('a hold outlasts a snapshot from a member that ignores it', () => {
  const progress = progressOf({ held: true });
  progress.reset();
  expect(progress.isHeld).toBe(true);
});
