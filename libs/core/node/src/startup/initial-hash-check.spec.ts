import { NO_PROBE } from '@conclave/base';
import type { OpenedMember } from '@conclave/member';
import type { MvccStore } from '@conclave/mvcc';
import { checkInitialHash } from './initial-hash-check.js';

const SLICES = 12;

test.each([1, 6, SLICES])('overlapping reads find a damaged value in slice %i', async (bad) => {
  let [inFlight, inFlightMax] = [0, 0];
  const scrub: MvccStore['scrub'] = (from, done) => {
    const at = from ?? { key: 'k', main: 1, sub: 0 };
    const next = at.main === SLICES ? null : { ...at, main: at.main + 1 };
    inFlightMax = Math.max(inFlightMax, ++inFlight);
    queueMicrotask(() => {
      inFlight--;
      done({ next, versions: 1, bytes: 1, damaged: at.main === bad ? [at] : [] });
    });
    return next;
  };
  const member = { memberId: 1n, machine: { store: { scrub } } } as unknown as OpenedMember;
  await expect(checkInitialHash(member, 1_000, NO_PROBE)).rejects.toThrow(
    `revision ${bad} is missing`,
  );
  expect(inFlightMax).toBe(5);
});
