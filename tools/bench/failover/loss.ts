/** Causes one loss of the leader, while the Go client loads the other members. */
import { KvService, MaintenanceService } from '@conclave/wire';
import type { Cluster, Member } from '../cluster.js';
import { startGoClient } from '../go-client.js';
import { Load } from '../load.js';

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

/** The `result` of `../client/main.go`. */
export interface Outcome {
  readonly failed: Partial<Record<'write' | 'read' | 'renewal' | 'watch' | 'lock', number>>;
  readonly errors: Record<string, number>;
  readonly slowestMs: number;
  readonly slowestSuccessMs: number;
  readonly acknowledged: number;
  readonly lost: number;
  readonly duplicated: number;
}

const WARM_UP_REQUESTS = 3_000;
const warmProcesses = new WeakSet<Member['process']>();

/** A new Node.js process compiles its code under its first load, which takes most of a core. */
async function warmUp({ members }: Cluster): Promise<void> {
  const key = Buffer.from('warm-up');
  for (const { process, connection } of members.filter((m) => !warmProcesses.has(m.process))) {
    warmProcesses.add(process);
    await new Load({ clients: 16, total: WARM_UP_REQUESTS }, (_client, n) =>
      n % 2 === 0
        ? connection.call(KvService.put, { key })
        : connection.call(KvService.range, { key }),
    ).checked();
  }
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
  if (cluster.program.isConclave) await warmUp(cluster);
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
