import { WriteChecker } from './write-checker.js';

const PODS = { id: 0, count: 2, key: (index: number) => `pod${index}` };
const write = (index: number, revision: number, writeId: number) => ({ index, revision, writeId });
const [A, B, C] = [write(0, 11, 1), write(1, 12, 2), write(0, 13, 3)];
type Write = typeof A;

const CORRECT = {
  acknowledged: [A, B, C],
  /** The events of each API server. */
  events: [
    [A, B, C],
    [A, B, C],
  ],
  revision: 13,
  stored: [C, B],
};
const everywhere = (...writes: Write[]): Write[][] => [writes, writes];

/** Returns the kinds of violation, which must not depend on whether responses or events arrive first. */
function violationsOf(changes: Partial<typeof CORRECT>): string[] {
  const { acknowledged, events, revision, stored } = { ...CORRECT, ...changes };
  const [first, second] = [false, true].map((areEventsFirst) => {
    const kinds = new Set<string>();
    const checker = new WriteChecker([PODS], 2, (text) => kinds.add(text.split(':')[0]!));
    checker.watchFrom(10);
    const steps = [
      () => acknowledged.forEach((one) => checker.acknowledged(PODS, one)),
      () => events.forEach((own, i) => own.forEach((one) => checker.received(i, PODS, one))),
    ];
    for (const step of areEventsFirst ? steps.reverse() : steps) step();
    checker.checkEvents(revision);
    for (const object of stored) checker.checkStored('m1', PODS, object);
    return [...kinds];
  });
  return first!.filter((kind) => second!.includes(kind));
}

it('accepts a correct history, also with a write that was applied without a response', () => {
  const violations: string[] = [];
  const checker = new WriteChecker([PODS], 1, (text) => violations.push(text));
  checker.watchFrom(10);
  checker.conflicted(PODS, 0, A.revision, 0);
  for (const one of [C, B]) checker.acknowledged(PODS, one);
  for (const one of [A, B, C]) checker.received(0, PODS, one);
  checker.checkEvents(13);
  for (const one of [C, B]) checker.checkStored('m1', PODS, one);
  expect(violations).toEqual([]);
  expect(violationsOf({})).toEqual([]);
});

const REPEATED = write(0, 14, C.writeId);

it.each<[string, Partial<typeof CORRECT>, string]>([
  [
    'a missing event',
    {
      events: [
        [A, B, C],
        [A, C],
      ],
    },
    'lost event',
  ],
  [
    'a missing event of an unacknowledged write',
    { acknowledged: [A, C], events: everywhere(A, C) },
    'lost event',
  ],
  ['a duplicate event', { events: everywhere(A, B, B, C) }, 'duplicate or reordered event'],
  ['reordered events', { events: everywhere(B, A, C) }, 'duplicate or reordered event'],
  [
    'an acknowledged write that was never applied',
    { events: everywhere(A, B), revision: 12 },
    'lost write or event',
  ],
  [
    'a revision that was assigned twice',
    { events: everywhere(A, write(1, 12, 9), C) },
    'two writes have one revision',
  ],
  [
    'a write that was applied twice',
    { events: everywhere(A, B, C, REPEATED), revision: 14 },
    'duplicate or reordered write',
  ],
  ['an old version in the store', { stored: [A, B] }, 'lost write'],
  ['another value in the store', { stored: [C, write(1, 12, 9)] }, 'lost write'],
])('detects %s', (_, changes, kind) => {
  expect(violationsOf(changes)).toContain(kind);
});

it('detects a comparison that finds an older version than the acknowledged one', () => {
  const violations: string[] = [];
  new WriteChecker([PODS], 1, (text) => violations.push(text)).conflicted(PODS, 0, 11, 13);
  expect(violations).toEqual(['lost write: pod0 is at revision 11, not 13']);
});
