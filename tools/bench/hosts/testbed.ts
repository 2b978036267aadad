/** One store on the rig: its members, and a gateway on the client's host (for etcd, its gRPC proxy). */
import { randomBytes } from 'node:crypto';
import { KvService } from '@conclave/wire';
import { log } from '../../command.js';
import { Cluster, type Member, type Program } from '../cluster.js';
import { Connection } from '../connection.js';
import { Load } from '../load.js';
import { type Conditions, Rig } from './rig.js';

const KEYS = 500;
const WARM_UP_REQUESTS = 2_000;
/** A starved process runs for 50 ms of each period, as it would under a CPU limit. */
const STARVATION = { periodMs: 400, stoppedMs: 350 };

export const put = (connection: Connection, n: number, valueBytes = 512): Promise<unknown> =>
  connection.send(KvService.put, {
    key: Buffer.from(`k/${n % KEYS}`),
    value: randomBytes(valueBytes),
  });

export const get = (connection: Connection): Promise<unknown> =>
  connection.send(KvService.range, { key: Buffer.from('k/0') });

export class Testbed {
  readonly gateway: Connection;

  private constructor(
    readonly rig: Rig,
    readonly cluster: Cluster,
    readonly gatewayUrl: string,
  ) {
    this.gateway = new Connection(gatewayUrl);
  }

  static async start(
    program: Program,
    members: number,
    conditions: Conditions = {},
  ): Promise<Testbed> {
    const rig = new Rig(members);
    let placed = 0;
    const cluster = await Cluster.start(program, {
      members,
      async configure(member) {
        await rig.place(member);
        if (++placed === members) await rig.set(conditions);
      },
    });
    const testbed = new Testbed(rig, cluster, (await cluster.addGateway()).clientUrl);
    await cluster.retry('starting the gateway', () => get(testbed.gateway));
    return testbed;
  }

  /** Lets Node.js compile its code. */
  async warmUp(): Promise<void> {
    const all = [this.gateway, ...this.cluster.members.map(({ connection }) => connection)];
    const { failed, lastError } = await new Load(
      { clients: 48, total: WARM_UP_REQUESTS },
      (client, n) => (n % 2 === 0 ? put : get)(all[client % all.length]!, n),
    ).done;
    if (failed > 0)
      log(`${this.cluster.program.name}: ${failed} warm-up requests failed: ${lastError}`);
  }

  async roles(): Promise<{ leader: Member; follower: Member; term: number }> {
    const { leader, term } = await this.cluster.leadership();
    return { leader, term, follower: this.cluster.members.find((member) => member !== leader)! };
  }

  async stop(): Promise<void> {
    this.gateway.close();
    await this.cluster.stop();
    await this.rig.stop();
  }
}

/** Starves a member of CPU time until the returned function is called. */
export function starve({ process: { child } }: Member): () => void {
  const pause = (): void => {
    child.kill('SIGSTOP');
    setTimeout(() => child.kill('SIGCONT'), STARVATION.stoppedMs);
  };
  const timer = setInterval(pause, STARVATION.periodMs);
  pause();
  return () => clearInterval(timer);
}
