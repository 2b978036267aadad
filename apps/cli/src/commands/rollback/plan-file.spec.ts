import { encodeUtf8, toHex } from '@conclave/base';
import type { RollbackStep } from '@conclave/diff-export';
import { PlanFile } from './plan-file.js';

function comparable({ key, modRevision, target, grows, changesLease }: RollbackStep): unknown {
  return [
    toHex(key),
    modRevision,
    grows,
    changesLease,
    target && [toHex(target.value), target.lease],
  ];
}

test('returns its steps in order, and distinguishes an empty value from a deletion', () => {
  const steps: RollbackStep[] = [
    {
      key: encodeUtf8('a'),
      modRevision: 0,
      grows: true,
      changesLease: false,
      target: { value: new Uint8Array(0), lease: 0n },
    },
    { key: encodeUtf8('b'), modRevision: 7, grows: false, changesLease: false, target: null },
    {
      key: Uint8Array.of(255),
      modRevision: 9,
      grows: false,
      changesLease: true,
      target: { value: Uint8Array.of(0, 1), lease: -5n },
    },
  ];
  const file = new PlanFile();
  const severalBlocks = Array.from({ length: 1_000 }, () => steps).flat();
  for (const step of severalBlocks) file.add(step);
  file.flush();
  expect([...file].map(comparable)).toEqual(severalBlocks.map(comparable));
  file.close();
});
