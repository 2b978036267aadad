/** Three clustered NATS servers, and the operations on the feed's stream that an operator performs. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JetStreamManager, StreamInfo } from '@nats-io/jetstream';
import { freePorts } from '../ports.js';
import { httpGet, until } from '../process.js';
import { NatsServer } from './nats.js';

const STREAM = 'CONCLAVE';
const SETTLE_MS = 90_000;

export class NatsCluster {
  readonly servers: NatsServer[] = [];
  readonly #healthUrls: string[] = [];

  static async start(program: string): Promise<NatsCluster> {
    const cluster = new NatsCluster();
    const ports = await freePorts(6);
    const routes = ports.slice(3).map((port) => `"nats://127.0.0.1:${port}"`);
    for (let i = 0; i < 3; i++) {
      const config = `server_name: n${i}
        http: 127.0.0.1:${ports[i]}
        cluster { name: test, listen: 127.0.0.1:${ports[3 + i]}, routes: [${routes.join()}] }`;
      cluster.servers.push(await NatsServer.start('', { program, config }));
      cluster.#healthUrls.push(`http://127.0.0.1:${ports[i]}/healthz`);
    }
    await until('the NATS servers form a cluster', () => cluster.#isHealthy(), SETTLE_MS).catch(
      async (error: Error) => {
        await cluster.stop();
        throw new Error(
          `${error.message}\n${cluster.servers.map((one) => one.process.output.slice(-600)).join('\n')}`,
        );
      },
    );
    return cluster;
  }

  async #isHealthy(): Promise<boolean> {
    const responses = await Promise.all(this.#healthUrls.map((url) => httpGet(url)));
    return responses.every(({ status }) => status === 200);
  }

  get urls(): string {
    return this.servers.map(({ url }) => url).join();
  }

  get first(): NatsServer {
    return this.servers[0] as NatsServer;
  }

  /** Repeats `request` until NATS has the leaders that it needs, and the result is not null. */
  async eventually<T>(
    what: string,
    request: (jsm: JetStreamManager) => Promise<T | null>,
  ): Promise<T> {
    let result = null as T | null;
    let failure: unknown = 'none';
    const check = async (): Promise<boolean> => {
      result = await this.first.manage(request).catch((error: unknown) => {
        failure = error;
        return null;
      });
      return result !== null;
    };
    await until(what, check, SETTLE_MS).catch((error: Error) => {
      throw new Error(`${error.message} (last error: ${String(failure)})`);
    });
    return result as T;
  }

  /** Waits until every server is healthy, and every replica is current. */
  settled(): Promise<StreamInfo> {
    return this.eventually('the replicas are current', async ({ streams }) => {
      if (!(await this.#isHealthy())) return null;
      const info = await streams.info(STREAM);
      const { leader, replicas = [] } = info.cluster ?? {};
      const isWhole = replicas.length === info.config.num_replicas - 1;
      return leader && isWhole && replicas.every(({ current }) => current) ? info : null;
    });
  }

  async leader(): Promise<NatsServer> {
    return this.servers[Number((await this.settled()).cluster?.leader?.slice(1))] as NatsServer;
  }

  async scale(replicas: number): Promise<void> {
    await this.eventually('scaling', ({ streams }) =>
      streams.update(STREAM, { num_replicas: replicas }),
    );
    await this.settled();
  }

  async wipe(servers: readonly NatsServer[]): Promise<void> {
    for (const server of servers) await server.kill();
    for (const server of servers) {
      rmSync(join(server.directory, 'jetstream'), { recursive: true });
      await server.start();
    }
  }

  /** Returns each replica's messages. Only a leader serves them, so each replica becomes the leader. */
  async replicaContents(): Promise<string[][]> {
    const { state } = await this.settled();
    const contents = new Map<string | undefined, string[]>();
    const readLeader = async (): Promise<boolean> => {
      const leader = (await this.settled()).cluster?.leader;
      await this.first.manage(async ({ streams }, nc) => {
        if (!contents.has(leader)) {
          const messages: string[] = [];
          for (let seq = state.first_seq; seq <= state.last_seq; seq++) {
            const message = await streams.getMessage(STREAM, { seq });
            messages.push(
              `${message?.header.get('Nats-Msg-Id')} ${message?.subject} ${message?.string()}`,
            );
          }
          contents.set(leader, messages);
        }
        if (contents.size === 3) return;
        await nc.request(`$JS.API.STREAM.LEADER.STEPDOWN.${STREAM}`, '', { timeout: 10_000 });
        // 2.10 responds before it steps down.
        await this.eventually('another leader', async (jsm) =>
          (await jsm.streams.info(STREAM)).cluster?.leader === leader ? null : true,
        );
      });
      return contents.size === 3;
    };
    await until('every replica has been the leader', readLeader, SETTLE_MS);
    return [...contents.values()];
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}
