import type { Client } from '@conclave/sdk';
import { type MomentsRequest, MomentsResponse } from '@conclave/wire';
import { type RangeSelection, resolveRange } from './comparison-range.js';

const LATEST = 5_000;
/** One write per second. */
const timeOf = (revision: number): number => 1_000_000 + revision * 1_000;

/** Returns the range as `FROM-TO`. The cluster has recorded the times from `firstDated` on. */
async function rangeOf(
  selection: Partial<RangeSelection>,
  { firstDated = 2, compactRevision = 0, nowMs = timeOf(LATEST) } = {},
): Promise<string> {
  const request = async (_: unknown, sent: Partial<MomentsRequest>): Promise<MomentsResponse> => {
    const [min, max] = [Math.max(firstDated, sent.minRevision ?? 0), sent.maxRevision || LATEST];
    const length = Math.min(sent.limit ?? 200, max - min + 1);
    const moments = Array.from({ length }, (__, i) => {
      const revision = min + Math.floor((i * (max - min)) / Math.max(1, length - 1));
      return { revision, timeMs: timeOf(revision), skipped: 0 };
    });
    const header = { clusterId: 1n, memberId: 1n, revision: LATEST, raftTerm: 1 };
    return MomentsResponse.create({ header, moments, compactRevision });
  };
  const { from, to, isShortened } = await resolveRange(
    { request } as unknown as Client,
    { since: 0, spanMs: 600_000, selected: 0, ...selection },
    async () => nowMs,
  );
  return `${from.revision}-${to?.revision ?? 'latest'}${isShortened ? ', shortened' : ''}`;
}

test('a span begins exactly at its time, before the present or the selected revision', async () => {
  expect(await rangeOf({})).toBe('4399-latest');
  expect(await rangeOf({ selected: 3_333 })).toBe('2732-3333');
  expect(await rangeOf({}, { nowMs: timeOf(LATEST + 601) })).toBe('5000-latest');
  expect(await rangeOf({ spanMs: 86_400_000 })).toBe('1-latest');
});

test('a span with an unknown or compacted start is shortened, and never extended', async () => {
  expect(await rangeOf({}, { firstDated: 4_900 })).toBe('4900-latest, shortened');
  expect(await rangeOf({}, { firstDated: LATEST + 1 })).toBe('5000-latest, shortened');
  expect(await rangeOf({ selected: 50 }, { firstDated: 4_900 })).toBe('50-50, shortened');
  expect(await rangeOf({}, { compactRevision: 4_500 })).toBe('4500-latest, shortened');
  expect(await rangeOf({ spanMs: Infinity }, { compactRevision: 4_500 })).toBe('4500-latest');
});

test('an entered revision is used as it is, and the earlier revision comes first', async () => {
  expect(await rangeOf({ since: 77 })).toBe('77-latest');
  expect(await rangeOf({ since: 77, selected: 50 })).toBe('50-77');
});
