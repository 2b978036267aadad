import { JoinCluster } from '../testing/join-cluster.js';

const NOT_NAMED = "which this member's configuration does not name";
const listed = (name: string, number: number) => ({ name, peerURLs: [`http://host:${number}`] });

/** The cluster announces itself to the address of its dead third member. */
function withFreeAddress(): JoinCluster {
  const cluster = JoinCluster.running(3);
  cluster.wipe(3);
  return cluster;
}

test.each([
  ['the same cluster token', 'a', 'flags'],
  ['a discovery token', '', 'token'],
] as const)('a new member with %s at a reused address bootstraps', (_, token, source) => {
  const cluster = withFreeAddress();
  const configured = { members: [listed('x', 3)], source };
  const host = cluster.start(3, { name: 'x', token, configured });
  cluster.until(() => host.outcome !== null);
  expect(host.outcome).toMatchObject({ type: 'bootstrap', clusterId: 1n << 3n });
});

test('a member that a cluster lists, but that does not name it, neither joins nor bootstraps', () => {
  const cluster = withFreeAddress();
  const host = cluster.start(3, { initial: [3] });
  cluster.advance(15_000);
  expect(host).toMatchObject({ outcome: null, reason: expect.stringContaining(NOT_NAMED) });
});

test.each([
  ['has another name', { members: [listed('x', 1), listed('m4', 4)] }],
  ['is not in the published cluster', { source: 'token', publishedId: 0xabn }],
] as const)('a member does not join through a listed address whose member %s', (_, configured) => {
  const cluster = JoinCluster.running(1);
  const host = cluster.start(4, { initial: [1, 4], configured });
  cluster.advance(15_000);
  expect(host).toMatchObject({ outcome: null, reason: expect.stringContaining(NOT_NAMED) });
});

test.each([
  ['a token', { source: 'token', publishedId: 1n << 1n }],
  ['SRV records', { source: 'dns', members: [listed('0', 1)] }],
] as const)('a member joins the cluster that is named by %s', (_, configured) => {
  const cluster = JoinCluster.running(1);
  cluster.start(4, { initial: [1], configured });
  cluster.untilVoting(4);
});
