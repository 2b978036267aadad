import { ClusterService, MaintenanceService, Member } from '@conclave/wire';
import { dispatch } from '../../dispatch.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import type { Output } from '../../shared/terminal/output.js';

const FOLLOWER = 'http://127.0.0.1:1';
const MEMBERS = [
  Member.create({ ID: 0xan, name: 'n1', clientURLs: ['http://n1.example:2379'] }),
  Member.create({ ID: 0xbn, name: 'n2', clientURLs: [FOLLOWER] }),
];

afterEach(() => void jest.restoreAllMocks());

/** Runs the command against member `n2`. A null `leader` or `members` makes that request fail. */
async function moveLeader(leader: bigint | null, members: Member[] | null): Promise<object> {
  jest.spyOn(Endpoints.prototype, 'request').mockImplementation(async (method: unknown) => {
    if (method === ClusterService.memberList && members !== null) return { members };
    if (method === MaintenanceService.status && leader !== null) {
      return { header: { memberId: 0xbn }, leader };
    }
    throw new Error('request failed');
  });
  const lines: string[] = [];
  const err = { print: (line: string) => void lines.push(line) } as Output;
  const args = ['move-leader', 'b', '--endpoints', FOLLOWER];
  const code = await dispatch({ args, program: 'etcdctl', environment: {}, out: err, err });
  return { code, lines };
}

test.each([
  ['the leader is n1. Add http://n1.example:2379 to --endpoints.', 0xan, MEMBERS],
  ['the leader is a. Add its client URL to --endpoints.', 0xan, null],
  ['no endpoint reports a leader.', 0n, MEMBERS],
  ['no endpoint returned its status.', null, null],
])("follows etcdctl's error with the hint: %s", async (hint, leader, members) => {
  expect(await moveLeader(leader, members)).toEqual({
    code: 128,
    lines: [
      expect.stringContaining(`no leader endpoint given at [${FOLLOWER}]`),
      expect.stringContaining(`Hint: ${hint}`),
    ],
  });
});
