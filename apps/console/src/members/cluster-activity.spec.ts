import { ClientError } from '@conclave/sdk';
import { ClusterEvent, ClusterEventType, Member } from '@conclave/wire';
import { requestFromMembers, timelineRows } from './cluster-activity.js';

const { LEADER_ELECTED, MEMBER_ADDED, STARTED } = ClusterEventType;
const MEMBERS = [1, 2, 3].map((i) =>
  Member.create({ ID: BigInt(i), name: `m${i}`, clientURLs: [`http://h${i}:2379`] }),
);

test('the timeline shows each event once, at its earliest observation, newest first', () => {
  const elected = { type: LEADER_ELECTED, memberID: 1n, term: 2 };
  const added = { type: MEMBER_ADDED, memberID: 3n, isLearner: true, peerURLs: ['http://h3:2380'] };
  const started = { type: STARTED, memberID: 2n, version: '1.0' };
  const histories = [
    [
      { ...started, timeMs: 5 },
      { ...started, timeMs: 80, unclean: true },
      { ...added, timeMs: 90 },
      { ...elected, timeMs: 12 },
    ],
    [
      { ...elected, timeMs: 10 },
      { ...added, timeMs: 20 },
      { type: 99, timeMs: 30 },
    ],
  ].map((events) => events.map((event) => ClusterEvent.create(event)));
  expect(timelineRows(histories, MEMBERS).map(({ timeMs, text }) => `${timeMs} ${text}`)).toEqual([
    '80 m2 restarted after an unclean shutdown (version 1.0)',
    '20 m3 (3) was added as a learner at http://h3:2380',
    '10 m1 was elected leader in term 2',
    '5 m2 started (version 1.0)',
  ]);
});

describe('requestFromMembers', () => {
  const DENIED = new ClientError('permission-denied', 'permission denied');
  const DOWN = new ClientError('unavailable', 'not connected');
  const request = (...errors: (Error | null)[]): Promise<unknown> =>
    requestFromMembers([...MEMBERS, Member.create({ ID: 4n })], async (id) => {
      const error = errors[Number(id) - 1];
      if (error) throw error;
      return id;
    });

  test('names the members that are down', async () => {
    expect(await request(null, DOWN, DOWN)).toEqual({
      responses: [{ name: 'm1', response: 1n }],
      omissions: 'No response from m2, m3.',
    });
  });

  test('reports a denial if no member responds', async () => {
    await expect(request(DOWN, DENIED, DENIED)).rejects.toBe(DENIED);
  });
});
