/** The kinds of server with which the SDK must behave the same. */
import { type ClusterOptions, TestCluster } from './cluster/cluster.js';
import { type EtcdRelease, PEER_ETCD } from './etcd/releases.js';
import { StockEtcd } from './etcd/stock-etcd.js';
import { type LinkQuality, type Path, poorLink } from './poor-path.js';

const FLAGS = ['--bcrypt-cost=4'];

/** Returns the gateway if there is one, and otherwise the first member. */
async function conclave(options: Partial<ClusterOptions>, links: Path[] = []): Promise<Path> {
  const cluster = await TestCluster.start({ members: 1, flags: FLAGS, ...options });
  return {
    address: new URL((cluster.gateways[0] ?? cluster.members[0])!.clientUrl).host,
    async close() {
      await cluster.stop();
      for (const link of links) await link.close();
    },
  };
}

export async function etcd(release: EtcdRelease): Promise<Path> {
  const server = await StockEtcd.start(1, FLAGS, release);
  return { address: server.endpoints, close: () => server.remove() };
}

/** Returns a gateway whose links to its members have this quality. */
export function distantGateway(quality: LinkQuality, members = 1): Promise<Path> {
  const links: Path[] = [];
  const before: ClusterOptions['before'] = async (cluster) => {
    for (const member of cluster.members) {
      const link = await poorLink(member.peerUrl, { ...quality, slowIfStartsWith: 'GET /link' });
      links.push(link);
      Object.assign(member, { listenPeerUrl: member.peerUrl, peerUrl: `http://${link.address}` });
    }
  };
  return conclave({ members, gateways: 1, before }, links);
}

export const PEER_ETCD_NAME = `etcd ${PEER_ETCD.name}`;

export const SDK_SERVERS: Readonly<Record<string, () => Promise<Path>>> = {
  member: () => conclave({}),
  gateway: () => conclave({ gateways: 1 }),
  [PEER_ETCD_NAME]: () => etcd(PEER_ETCD),
};
