/** A one-member cluster with a continuous backup in a local directory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client, KvService } from '@conclave/sdk';
import { TestCluster } from './cluster/cluster.js';
import { archived } from './cluster/continuous-backup.js';
import { type CommandResult, runApp } from './process.js';

const TIMEOUT_MS = 90_000;

export class ArchivedCluster {
  readonly cluster: TestCluster;
  readonly client: Client;
  readonly url: string;
  readonly #directory: string;

  private constructor(cluster: TestCluster, directory: string) {
    this.cluster = cluster;
    this.client = new Client({ endpoints: cluster.endpoints, timeoutMs: TIMEOUT_MS });
    this.url = pathToFileURL(directory).href;
    this.#directory = directory;
  }

  /** Resolves when the first full backup is complete, so that every later revision is restorable. */
  static async start(): Promise<ArchivedCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'conclave-archive-'));
    const flags = ['--backup-url', pathToFileURL(directory).href, '--bcrypt-cost=4'];
    const started = new ArchivedCluster(await TestCluster.start({ members: 1, flags }), directory);
    await started.uploaded();
    return started;
  }

  get clientUrl(): string {
    return this.cluster.members[0]?.clientUrl ?? '';
  }

  async revision(): Promise<number> {
    const { header } = await this.client.request(KvService.range, { key: Uint8Array.of(0) });
    return header?.revision ?? 0;
  }

  /** Waits until the current revision is in the backup, and returns it. */
  async uploaded(): Promise<number> {
    const revision = await this.revision();
    await archived(this.cluster, revision);
    return revision;
  }

  /** Discards the history, which remains only in the backup. */
  async compact(): Promise<void> {
    await this.client.request(KvService.compact, { revision: await this.uploaded() });
  }

  conclavectl(args: readonly string[], input = ''): Promise<CommandResult> {
    const connection = ['--endpoints', this.clientUrl, '--command-timeout', '60s'];
    return runApp('cli', [...args, ...connection], { input, timeoutMs: TIMEOUT_MS });
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.cluster.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
