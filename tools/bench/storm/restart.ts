/** The restart that causes a storm at an ordinary load. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Cluster, Member } from '../cluster.js';

/** Kills and starts the gateway, or else a follower. Resolves when its client port is open. */
export async function restartServer(cluster: Cluster, leader: Member): Promise<void> {
  const [gateway] = cluster.harness.gateways;
  if (gateway === undefined) {
    const follower = cluster.members.find((member) => member !== leader)!;
    await cluster.kill(follower);
    return cluster.restart(follower, () => checkPort(follower.clientUrl));
  }
  cluster.assertRunning();
  await gateway.process.stop('SIGKILL');
  cluster.startGateway(gateway);
  await cluster.retry('restarting the gateway', () => checkPort(gateway.clientUrl));
}

async function checkPort(url: string): Promise<void> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect').finally(() => socket.destroy());
}
