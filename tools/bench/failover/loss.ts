/** Causes one loss of the leader, while the Go program in `client/` loads the other members. */
import { spawn } from 'node:child_process';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { KvService, MaintenanceService } from '@conclave/wire';
import { ROOT } from '../../workspace/files.js';
import { type Cluster, type Member, runCommand } from '../cluster.js';
import { Load } from '../load.js';
import { OURS } from '../results.js';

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

/** The `result` of `client/main.go`. */
export interface Outcome {
  readonly failed: Partial<Record<'write' | 'read' | 'renewal' | 'watch' | 'lock', number>>;
  readonly errors: Record<string, number>;
  readonly slowestMs: number;
  readonly slowestSuccessMs: number;
  readonly acknowledged: number;
  readonly lost: number;
  readonly duplicated: number;
}

/** Returns the path of the compiled client. */
export async function buildClient(): Promise<string> {
  const output = path.join(ROOT, 'node_modules/.cache/failover-client');
  const source = path.join(ROOT, 'tools/bench/failover/client');
  await runCommand('go', 'build', '-C', source, '-o', output);
  return output;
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
  client: string,
  keyPrefix: string,
): Promise<{ outcome: Promise<Outcome> }> {
  for (const member of cluster.members.filter(({ isKilled }) => isKilled)) {
    await member.process.stop('SIGKILL');
    await cluster.restart(member);
  }
  if (cluster.program.name === OURS) await warmUp(cluster);
  const { leader } = await cluster.leadership();
  const followers = cluster.members.filter((member) => member !== leader);
  const args = [keyPrefix, ...followers.map(({ clientUrl }) => clientUrl)];
  const child = spawn(client, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error(`the client exited during the loss: ${loss.title}`);
    return line.value;
  };
  await nextLine();
  if (!(await leader.connection.status()).isLeader) {
    throw new Error('the leader changed during the warm-up; the machine may be overloaded');
  }
  await loss.cause(cluster, leader, followers[0]!);
  child.stdin.end();
  await nextLine();
  return { outcome: nextLine().then((line) => JSON.parse(line) as Outcome) };
}
