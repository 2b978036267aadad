import { ClusterService, Member, StatusResponse } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { addLearner } from './learner.js';

const members = [1n, 2n, 3n].map((ID) =>
  Member.create({ ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] }),
);

/**
 * A cluster that rejects the first MemberAdd as unhealthy, and whose member at `down` is
 * unreachable.
 */
function endpointsWithout(down: string): Endpoints {
  let options = 0;
  const send = async (method: { readonly path: string }): Promise<unknown> => {
    if (method.path === ClusterService.memberList.path) return { members };
    if (options++ === 0) throw new Error('etcdserver: unhealthy cluster');
    return { member: members[0], members };
  };
  const requestAt = async (url: string): Promise<StatusResponse> => {
    if (url === down) throw new Error('connect ECONNREFUSED');
    const memberId = members.find(({ clientURLs }) => clientURLs.includes(url))?.ID ?? 0n;
    return { ...StatusResponse.create(), header: { ...HEADER, memberId } };
  };
  return { request: send, requestAt } as unknown as Endpoints;
}

const HEADER = { clusterId: 1n, memberId: 0n, revision: 1, raftTerm: 1 };

test('names the unreachable members while the cluster is unhealthy', async () => {
  const lastMessage: string[] = [];
  const endpoints = endpointsWithout('http://10.0.0.2:2379');
  await addLearner(endpoints, ['http://10.0.0.4:2380'], (line) => void lastMessage.push(line));
  expect(lastMessage).toEqual([
    'the cluster is unhealthy; waiting until all members have been connected for 5s',
    'no response from m2 (2)',
  ]);
});
