import { encodeRecord } from './format/records.js';
import { TaskSlot } from './upload/task.js';
import { LastVerification } from './last-verification.js';

const ID = '00000000000000ab';
const TIMELINE = `timelines/000001-${ID}-0000000000000000`;
/** The format must not change. */
const SAVED = `checks/verified-${ID}/0000000000005000-7`;
const NOW_MS = 9_000;

let names: string[];
beforeEach(() => void (names = [TIMELINE]));

function sync(history: LastVerification): LastVerification {
  new TaskSlot().start(history.sync(NOW_MS), (failure) => expect(failure).toBeNull());
  return history;
}

function startMember(): LastVerification {
  const archive = { archiveId: 1n, timelineId: 0xabn, parentId: 0n, index: 1, isOpen: true };
  const history = new LastVerification(
    {
      create: (name, _chunks, done) => done(null, void names.push(name)),
      read: (_name, done) => done(null, encodeRecord({ createdMs: 1_000 })),
      list: (prefix, _after, _limit, done) =>
        done(
          null,
          names.filter((n) => n.startsWith(prefix)),
        ),
      delete: (some, done) => done(null, void (names = names.filter((n) => !some.includes(n)))),
    },
    { archive },
  );
  return sync(history);
}

test('other members and later starts find the last test restore, and only that one is retained', () => {
  const member = startMember();
  expect([member.last, member.unverifiedSinceMs]).toEqual([null, 1_000]);
  for (const timeMs of [3_000, 5_000]) {
    member.add(ID, { revision: 7, timeMs });
    sync(member);
  }
  expect(names).toEqual([TIMELINE, SAVED]);
  expect(startMember()).toMatchObject({ last: { revision: 7 }, unverifiedSinceMs: 5_000 });
});

test('a record in the future, or of another timeline, verifies nothing', () => {
  names.push(SAVED.replace('/0', '/1'), SAVED.replace('ab/', 'cd/'));
  const member = startMember();
  member.add('00000000000000cd', { revision: 7, timeMs: 5_000 });
  expect(member.unverifiedSinceMs).toBe(1_000);
});
