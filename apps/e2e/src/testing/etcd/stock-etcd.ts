/** A real etcd cluster whose members can be stopped, killed, restored and restarted on their data. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctl, memberAddressFlags } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import { type CommandResult, TestProcess, healthy, run } from '../process.js';
import { type EtcdRelease, PEER_ETCD } from './releases.js';

export interface EtcdSlot {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

export class StockEtcd {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-etcd-'));
  readonly members: readonly EtcdSlot[];
  readonly #release: EtcdRelease;
  #running: TestProcess[] = [];

  private constructor(members: number, ports: readonly number[], release: EtcdRelease) {
    this.#release = release;
    const urlAt = (port: number | undefined): string => `http://127.0.0.1:${port}`;
    this.members = Array.from({ length: members }, (_, i) => ({
      name: `e${i + 1}`,
      dataDir: join(this.directory, `e${i + 1}`),
      clientUrl: urlAt(ports[2 * i]),
      peerUrl: urlAt(ports[2 * i + 1]),
    }));
  }

  static async start(
    members = 1,
    flags: readonly string[] = [],
    release = PEER_ETCD,
  ): Promise<StockEtcd> {
    const etcd = new StockEtcd(members, await freePorts(2 * members), release);
    try {
      await etcd.start(flags);
    } catch (error) {
      await etcd.remove();
      throw error;
    }
    return etcd;
  }

  get endpoints(): string {
    return this.members.map((m) => m.clientUrl.replace('http://', '')).join();
  }

  get #initialCluster(): string {
    return this.members.map((m) => `${m.name}=${m.peerUrl}`).join();
  }

  /** Runs a `snapshot` command of this release that works on a file, and returns its output. */
  async snapshotCommand(...args: readonly string[]): Promise<string> {
    const { etcdutl, etcdctl: fallback } = this.#release;
    const env = { ETCDCTL_API: '3' };
    const { code, stdout, stderr } = await run(etcdutl ?? fallback, ['snapshot', ...args], { env });
    if (code !== 0) throw new Error(`snapshot ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** Replaces the data of all members with a snapshot, and restarts them. */
  async restore(file: string, flags: readonly string[] = []): Promise<void> {
    await this.stop('SIGKILL');
    for (const { name, dataDir, peerUrl } of this.members) {
      rmSync(dataDir, { recursive: true });
      await this.snapshotCommand(
        'restore',
        file,
        '--data-dir',
        dataDir,
        '--name',
        name,
        ...flags,
        `--initial-cluster=${this.#initialCluster}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      );
    }
    await this.start();
  }

  /** Starts all members on their existing data. */
  async start(flags: readonly string[] = []): Promise<void> {
    this.#running = this.members.map(
      (member) =>
        new TestProcess(this.#release.etcd, [
          ...memberAddressFlags(member),
          '--initial-cluster',
          this.#initialCluster,
          '--log-level',
          'error',
          '--bcrypt-cost=4',
          ...flags,
        ]),
    );
    const served = this.members.map((m, i) => ({ ...m, process: this.#running[i] as TestProcess }));
    await healthy(served);
  }

  etcdctl(...args: readonly string[]): Promise<CommandResult> {
    return etcdctl(this.endpoints, args);
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await Promise.all(this.#running.map((process) => process.stop(signal)));
    this.#running = [];
  }

  async remove(): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
