/** Three members behind gateways, and the events that disturb them. */
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService } from '@conclave/wire';
import type { GatewaySlot } from '../../../apps/e2e/src/testing/cluster/cluster.js';
import { Cluster, type Member, type Program, runCommand } from '../cluster.js';
import { withConnections } from '../connection.js';
import { warmUp } from '../failover/loss.js';

/** The time between two steps of an event, and after the last. */
const SETTLE_MS = 2_000;
/** Longer than the 13 seconds after which Go's client closes a silent connection. */
const FREEZE_MS = 15_000;

export interface ServiceEvent {
  readonly title: string;
  /** `gateway` is the one that the SDK is using. It may be left stopped. */
  cause(deployment: Deployment, gateway: GatewaySlot): Promise<unknown>;
}

export const EVENTS: Readonly<Record<string, ServiceEvent>> = {
  'kill-member': {
    title: 'The leader is killed and restarted',
    async cause(deployment) {
      const { leader } = await deployment.cluster.leadership();
      await deployment.restartMember(leader, 'SIGKILL');
    },
  },
  'rolling-update': {
    title: 'Rolling update of everything',
    async cause(deployment) {
      for (const member of deployment.cluster.members)
        await deployment.restartMember(member, 'SIGTERM');
      for (const gateway of deployment.gateways) {
        await gateway.process.stop('SIGTERM');
        await deployment.startGateway(gateway);
        await sleep(SETTLE_MS);
      }
    },
  },
  'kill-gateway': {
    title: 'A gateway is killed',
    async cause(_, gateway) {
      await gateway.process.stop('SIGKILL');
      await sleep(SETTLE_MS);
    },
  },
  'freeze-gateway': {
    title: 'A gateway freezes',
    async cause(_, gateway) {
      gateway.process.kill('SIGSTOP');
      await sleep(FREEZE_MS);
    },
  },
};

export class Deployment {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** With `tls`, clients also need the root user's password. */
  static async start(program: Program, { gateways, tls }: { gateways: number; tls: boolean }) {
    const cluster = await Cluster.start(program, { members: 3, tls });
    if (tls && !program.isConclave) await signProxyCertificate(cluster.harness.directory);
    const deployment = new Deployment(cluster);
    for (let n = 0; n < gateways; n++) await deployment.#ready(await cluster.addGateway());
    return deployment;
  }

  get gateways(): GatewaySlot[] {
    return this.cluster.harness.gateways;
  }

  get urls(): string[] {
    return this.gateways.map(({ clientUrl }) => clientUrl);
  }

  async startGateway(gateway: GatewaySlot): Promise<void> {
    this.cluster.startGateway(gateway);
    await this.#ready(gateway);
  }

  async #ready(gateway: GatewaySlot): Promise<void> {
    await this.cluster.retry(`starting ${gateway.name}`, () => this.#read(gateway.clientUrl));
  }

  async restartMember(member: Member, signal: NodeJS.Signals): Promise<void> {
    await this.cluster.kill(member, signal);
    if (signal === 'SIGKILL') await sleep(SETTLE_MS);
    await this.cluster.restart(member, () => this.#read(member.clientUrl));
    await sleep(SETTLE_MS);
  }

  async warmUp(): Promise<void> {
    if (!this.cluster.program.isConclave) return;
    const urls = [...this.urls, ...this.cluster.urls];
    const server = { urls, tls: this.cluster.tls, token: await this.cluster.login() };
    await withConnections(server, urls.length, warmUp);
  }

  /** Compacts all history, including the revision at which a quiet watch started. */
  async compact(): Promise<void> {
    const server = {
      urls: this.cluster.urls,
      tls: this.cluster.tls,
      token: await this.cluster.login(),
    };
    await withConnections(server, 1, async (at) => {
      await at(0).call(KvService.compact, { revision: await at(0).revision() });
    });
    await sleep(SETTLE_MS);
  }

  /** Logs in each time, because a restart of etcd's members invalidates tokens. */
  async #read(url: string): Promise<unknown> {
    const { tls } = this.cluster;
    const server = { urls: [url], tls, token: tls && (await this.cluster.login()) };
    return withConnections(server, 1, (at) => at(0).revision());
  }
}

/** etcd's proxy refuses to use a client certificate that has a common name. */
export function signProxyCertificate(directory: string): Promise<void> {
  const files = { CA: 'ca.crt', CAkey: 'ca.key', out: 'proxy.crt', keyout: 'proxy.key' };
  return runCommand(
    ...'openssl req -x509 -newkey rsa:2048 -nodes -subj /O=proxy'.split(' '),
    ...Object.entries(files).flatMap(([flag, name]) => [`-${flag}`, path.join(directory, name)]),
  );
}
