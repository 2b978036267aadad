import { encodeUtf8 } from '@conclave/base';
import { PutRequest, RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster, type MiniMember } from '../testing/mini-cluster.js';

test('a leader whose applied entries are damaged catches a follower up, and can restart', () => {
  const cluster = new MiniCluster({ members: 3, seed: 1 });
  cluster.until('a cluster', () => cluster.members.every(({ running }) => running.published));
  const leader = cluster.leader as MiniMember;
  const [follower, other] = cluster.members.filter((one) => one !== leader) as [
    MiniMember,
    MiniMember,
  ];
  cluster.crash(follower);
  for (const key of ['damaged', 'later']) {
    const put = PutRequest.encode(PutRequest.create({ key: encodeUtf8(key) }));
    leader.running.propose(proposal(RequestField.PUT, put), 7_000, () => {});
    cluster.advance(11_000);
  }
  const restart = (member: MiniMember): void => {
    cluster.crash(member);
    cluster.start(member);
  };
  // After a restart, the entry is no longer in memory.
  [leader, other].forEach(restart);
  cluster.until('a leader', () => cluster.leader !== undefined);
  for (const { disk } of [leader, other]) {
    const name = disk.list()[0] as string;
    disk.flip(name, Buffer.from(disk.readSync(name, 0, 1 << 20)).indexOf('damaged'), 1);
  }
  const hasAll = ({ replica }: MiniMember): boolean => replica?.machine.store.revision === 3;
  cluster.start(follower);
  cluster.until('the follower has caught up', () => hasAll(follower));
  expect(cluster.leader?.lines).toContain('replacing a damaged WAL file');
  cluster.members.forEach(restart);
  cluster.until('all data', () => cluster.leader !== undefined && cluster.members.every(hasAll));
  expect(cluster.members.map(({ fatal }) => fatal)).toEqual([null, null, null]);
});
