import { type EngineOp, encodeUtf8 } from '@conclave/base';
import { PutRequest } from '@conclave/wire';
import { versionRow } from '../encoding/rows.js';
import type { ScrubSlice, VersionPosition } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';

function scrub(at: StoreHarness): { versions: number; damaged: string[] } {
  const result = { versions: 0, damaged: [] as string[] };
  let from: VersionPosition | null = null;
  do {
    const start: VersionPosition | null = from;
    const slice: ScrubSlice | null = at.waitFor((done) => at.store.scrub(start, done));
    result.versions += slice?.versions ?? 0;
    for (const { key, main } of slice?.damaged ?? []) result.damaged.push(`${key}@${main}`);
    from = slice?.next ?? null;
  } while (from !== null);
  return result;
}

test('finds altered and missing records, even if they are cached', () => {
  const at = new StoreHarness({ rangeSliceRows: 3 });
  for (let i = 0; i < 10; i++) {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(`k${i % 4}`) }) });
  }
  at.flush();
  expect(scrub(at)).toEqual({ versions: 10, damaged: [] });
  const ops: EngineOp[] = [
    { type: 'put', key: versionRow(3, 0, false), value: encodeUtf8('other') },
    { type: 'delete', key: versionRow(9, 0, false) },
  ];
  at.engine.write(ops, () => undefined);
  at.tasks.run();
  expect(scrub(at)).toEqual({ versions: 10, damaged: ['k1@3', 'k3@9'] });
});
