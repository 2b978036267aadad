import type { EngineOp } from '@conclave/base';
import { UpgradeReport } from '@conclave/wire';
import { FEATURE_SUPPORTED } from './features.js';
import { UpgradeProgress } from './upgrade-progress.js';

const OLD = FEATURE_SUPPORTED;
/** A future release. */
const NEW = OLD + 1;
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
const decision = ({ remainingMs, isDue }: UpgradeProgress) => ({ remainingMs, isDue });

beforeEach(() => {
  feature = OLD;
});

test('the member with the most time left decides, and one can prevent finalization', () => {
  expect(decision(progressOf(DUE, DUE))).toEqual({ remainingMs: 0, isDue: true });
  expect(decision(progressOf(DUE, { runMs: 5, delayMs: 8 }))).toEqual({
    remainingMs: 3,
    isDue: false,
  });
  expect(decision(progressOf(DUE, { runMs: 5, delayMs: 0 }))).toEqual({
    remainingMs: Infinity,
    isDue: false,
  });
  expect(decision(progressOf(DUE))).toEqual({ remainingMs: Infinity, isDue: false });
  expect(decision(progressOf({ ...DUE, held: true }, DUE))).toEqual({
    remainingMs: Infinity,
    isDue: false,
  });
});

test('reports from before a start or from the stored row may predate a hold, and do not count', () => {
  const progress = progressOf(DUE, DUE);
  progress.memberStarted(first, NEW);
  expect(decision(progress)).toEqual({ remainingMs: 0, isDue: false });
  const ops: EngineOp[] = [];
  progress.takeOps(ops);
  const loaded = progressOf();
  for (const op of ops) if (op.type === 'put') loaded.restore(op);
  expect(decision(loaded)).toEqual({ remainingMs: 0, isDue: false });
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

test('a hold outlasts a raise to a lower number', () => {
  feature = OLD - 1;
  const progress = progressOf({ held: true });
  feature = OLD;
  progress.featureRaised();
  const ops: EngineOp[] = [];
  progress.takeOps(ops);
  expect(ops).toMatchObject([{ type: 'put' }]);
});
