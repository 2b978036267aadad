/** Runs etcd as a reference. The same history must produce the same HashKV. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memberAddressFlags } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import { TestProcess, healthy } from '../process.js';
import { RawClient } from '../clients/raw-client.js';
import { WatchReplicator } from './watch-replicator.js';
import { type EtcdRelease, PEER_ETCD } from './releases.js';

/**
 * etcd's default limits. The reference uses higher limits unless it is started with these flags.
 */
export const STOCK_LIMITS = ['--max-txn-ops', '128', '--max-request-bytes', '1572864'] as const;
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;
const QUOTA_BYTES = 8 * 1024 * 1024 * 1024;

export class ReferenceEtcd {
  /** `host:port`. */
  readonly endpoint: string;
  readonly client: RawClient;
  readonly process: TestProcess;
  readonly #directory: string;
  readonly #replicators: WatchReplicator[] = [];

  private constructor(endpoint: string, process: TestProcess, directory: string) {
    this.endpoint = endpoint;
    this.process = process;
    this.#directory = directory;
    this.client = new RawClient(endpoint);
  }

  /** Starts one member on free ports. Its data is kept in /dev/shm if possible. */
  static start(flags: readonly string[] = [], release = PEER_ETCD): Promise<ReferenceEtcd> {
    return ReferenceEtcd.#start(flags, null, release);
  }

  /** Starts one member from a snapshot. */
  static restore(snapshot: string, flags: readonly string[] = []): Promise<ReferenceEtcd> {
    return ReferenceEtcd.#start(flags, snapshot, PEER_ETCD);
  }

  static async #start(
    flags: readonly string[],
    snapshot: string | null,
    release: EtcdRelease,
  ): Promise<ReferenceEtcd> {
    const base = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
    const parent = mkdtempSync(join(base, 'conclave-reference-'));
    const directory = join(parent, 'data');
    const [clientPort, peerPort] = await freePorts(2);
    const client = `http://127.0.0.1:${clientPort}`;
    const peer = `http://127.0.0.1:${peerPort}`;
    if (snapshot !== null) {
      const member = ['--name', 'reference', '--initial-cluster', `reference=${peer}`];
      const place = ['--data-dir', directory, '--initial-advertise-peer-urls', peer];
      const args = ['snapshot', 'restore', snapshot, ...member, ...place];
      execFileSync(release.etcdutl ?? release.etcdctl, args, {
        env: { ...process.env, ETCDCTL_API: '3' },
        stdio: 'pipe',
      });
    }
    const etcd = new TestProcess(release.etcd, [
      ...memberAddressFlags({
        name: 'reference',
        dataDir: directory,
        clientUrl: client,
        peerUrl: peer,
      }),
      `--initial-cluster=reference=${peer}`,
      '--max-txn-ops=100000',
      `--max-request-bytes=${REQUEST_BYTES_MAX}`,
      `--quota-backend-bytes=${QUOTA_BYTES}`,
      '--log-level=error',
      '--snapshot-count',
      '1000000',
      ...flags,
    ]);
    const reference = new ReferenceEtcd(`127.0.0.1:${clientPort}`, etcd, parent);
    try {
      await healthy({ name: 'the reference etcd', clientUrl: client, process: etcd });
    } catch (error) {
      await reference.stop();
      throw error;
    }
    return reference;
  }

  /**
   * Replicates a source from revision 1, failing over between its endpoints. The reference must be
   * empty and must have no other writers.
   */
  replicateFrom(source: string | readonly string[]): WatchReplicator {
    const replicator = new WatchReplicator(
      typeof source === 'string' ? [source] : source,
      this.client,
    );
    this.#replicators.push(replicator);
    return replicator;
  }

  async stop(): Promise<void> {
    for (const replicator of this.#replicators) replicator.close();
    this.client.close();
    await this.process.stop('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
