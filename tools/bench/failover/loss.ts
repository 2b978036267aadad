/** Causes one loss of the leader, while the Go client loads the other members. */
import { KvService, MaintenanceService } from '@conclave/wire';
import type { Cluster, Member } from '../cluster.js';
import type { Connection } from '../connection.js';
import { startGoClient } from '../go-client.js';
import { Load } from '../load.js';
import type { Outcome } from './outcome.js';

export interface Loss {
  readonly title: string;
  cause(cluster: Cluster, leader: Member, follower: Member): Promise<unknown>;
}

export const LOSSES: Readonly<Record<string, Loss>> = {
  sigterm: { title: 'SIGTERM', cause: (cluster, leader) => cluster.kill(leader, 'SIGTERM') },
  'move-leader': {
    title: '`move-leader`',
    async cause(_, leader, follower) {
      const { id } = await follower.connection.status();
      await leader.connection.call(MaintenanceService.moveLeader, { targetID: id });
    },
  },
  sigkill: { title: 'SIGKILL', cause: (cluster, leader) => cluster.kill(leader) },
  freeze: {
    title: 'Freeze (SIGSTOP)',
    async cause(_, leader) {
      leader.isKilled = true;
      leader.process.kill('SIGSTOP');
    },
  },
};

const WARM_UP_REQUESTS = 3_000;
const warmProcesses = new WeakSet<Member['process']>();

/** A new Node.js process compiles its code under its first load, which takes most of a core. */
export function warmUp(connection: (index: number) => Connection): Promise<unknown> {
  const key = Buffer.from('warm-up');
  return new Load({ clients: 16, total: WARM_UP_REQUESTS }, (_client, n) =>
    n % 2 === 0
      ? connection(n).call(KvService.put, { key })
      : connection(n).call(KvService.range, { key }),
  ).checked();
}

/**
 * Resolves when the load has stopped. `outcome` resolves when its last request has ended. The lost
 * member stays as it is until the next call, because its exit or return could end a waiting request.
 */
export async function loseLeader(
  cluster: Cluster,
  loss: Loss,
  keyPrefix: string,
): Promise<{ outcome: Promise<Outcome> }> {
  for (const member of cluster.members.filter(({ isKilled }) => isKilled)) {
    await member.process.stop('SIGKILL');
    await cluster.restart(member);
  }
  for (const { process, connection } of cluster.program.isConclave ? cluster.members : []) {
    if (!warmProcesses.has(process)) await warmUp(() => connection);
    warmProcesses.add(process);
  }
  const { leader } = await cluster.leadership();
  const followers = cluster.members.filter((member) => member !== leader);
  const client = await startGoClient([keyPrefix, ...followers.map(({ clientUrl }) => clientUrl)]);
  if (!(await leader.connection.status()).isLeader) {
    throw new Error('the leader changed during the warm-up; the machine may be overloaded');
  }
  await loss.cause(cluster, leader, followers[0]!);
  client.proceed();
  await client.nextLine();
  return { outcome: client.nextLine().then((line) => JSON.parse(line) as Outcome) };
}
