import { type DataCopy, copyAt } from './data-copy.js';
import { formsQuorum } from './quorum.js';

const members = [1n, 2n, 3n, 4n].map((id) => ({ id, peerURLs: [`m${id}`], isLearner: id === 4n }));
const FIRST: DataCopy = {
  ...copyAt(20, { memberId: 1n, members }),
  type: 'running',
  epochs: [{ index: 4, id: 1 }],
};
const peer = (url: string, memberId?: bigint): DataCopy => copyAt(0, { url, memberId });

test.each([
  ['a voter', peer('m2', 2n), 'yes', 'yes'],
  ['a voter that reports no ID', peer('m2'), 'yes', 'yes'],
  ['a voter at another URL', peer('m9', 2n), 'yes', 'no'],
  ["another member at a voter's URL", peer('m2', 9n), 'no', 'yes'],
  ['a learner', peer('m4', 4n), 'no', 'no'],
  ['its own clone', FIRST, 'no', 'no'],
  ['a forked voter', { ...FIRST, memberId: 2n, epochs: [{ index: 4, id: 2 }] }, 'no', 'no'],
])('a quorum with %s', (_name, other, byId, byAddress) => {
  expect(formsQuorum(FIRST, [FIRST, other])).toBe(byId);
  expect(formsQuorum(FIRST, [FIRST, other], { match: 'address' })).toBe(byAddress);
});

test('a copy without a member list leaves the quorum unknown', () => {
  expect(formsQuorum({ ...FIRST, members: [] }, [FIRST])).toBe('unknown');
});
