/** A cluster with two gateways, TLS and authentication, whose user `app` may use the prefix `app/`. */
import { join } from 'node:path';
import { Client, type Entry, prefix } from '@conclave/sdk';
import {
  AuthService,
  ClusterService,
  MaintenanceService,
  Permission,
  PermissionType,
  prefixRange,
} from '@conclave/wire';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../cluster/cluster.js';

export type ServerSlot = GatewaySlot | MemberSlot;

export class SecuredSite {
  readonly #clients: Client[] = [];
  /** Has the root role. */
  admin!: Client;

  private constructor(readonly cluster: TestCluster) {}

  static async start(members: number): Promise<SecuredSite> {
    const options = { members, gateways: 2, tls: true, flags: ['--bcrypt-cost=4'] };
    const site = new SecuredSite(await TestCluster.start(options));
    const first = site.connect();
    const perm = Permission.create({ permType: PermissionType.READWRITE, ...prefixRange('app/') });
    await first.request(AuthService.roleAdd, { name: 'app' });
    await first.request(AuthService.roleGrantPermission, { name: 'app', perm });
    for (const name of ['root', 'app']) {
      await first.request(AuthService.userAdd, { name, password: 'secret' });
      await first.request(AuthService.userGrantRole, { user: name, role: name });
    }
    await first.request(AuthService.authEnable, {});
    site.admin = site.connect('root');
    return site;
  }

  /** The variables of the Python, Go and shell clients. */
  get settings(): Record<string, string> {
    const file = (name: string): string => join(this.cluster.directory, name);
    return {
      ENDPOINTS: this.cluster.endpoints,
      LOGIN: 'app:secret',
      CA_FILE: file('ca.crt'),
      CERT_FILE: file('shared.crt'),
      KEY_FILE: file('shared.key'),
    };
  }

  connect(name?: string): Client {
    const { endpoints, tls } = this.cluster;
    const client = new Client({
      endpoints: endpoints.split(','),
      tls,
      timeoutMs: 25_000,
      logger: { info() {}, warn() {} },
      ...(name && { user: { name, password: 'secret' } }),
    });
    this.#clients.push(client);
    return client;
  }

  /** The keys of a lock, oldest first. */
  async queue(name: string): Promise<readonly Entry[]> {
    const options = { sort: { by: 'createRevision' } } as const;
    return (await this.admin.kv.list(prefix(`${name}/`), options)).entries;
  }

  async leader(): Promise<MemberSlot> {
    const status = await this.admin.request(MaintenanceService.status, {});
    const { members } = await this.admin.request(ClusterService.memberList, {});
    const { name } = members.find(({ ID }) => ID === status.leader)!;
    return this.cluster.members.find((member) => member.name === name)!;
  }

  /** Starts a server that has been stopped. */
  restart(server: ServerSlot): void {
    if ('dataDir' in server) this.cluster.startMember(server);
    else this.cluster.startGateway(server);
  }

  stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    return this.cluster.stop();
  }
}
