/** A local cluster with or without a continuous backup, and the measurements that it supports. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Fleet, freePorts } from '../fleet.mjs';
import { Channel } from '../kubernetes/channel.js';
import { Cluster, type Program } from '../kubernetes/cluster.js';
import { elapsedMs, waitUntil } from '../kubernetes/polling.js';
import { currentRevision } from '../kubernetes/requests.js';
import { Load, type LoadLength, type LoadResult } from '../load.cjs';
import { get } from '../member-http.mjs';
import { Workload } from '../workload.cjs';
import { VALUE_BYTES } from './load-settings.js';

export interface ClusterSetup {
  readonly program: Program;
  readonly members: number;
  /** Null for no backup, and empty for a directory next to the data directories. */
  readonly url: string | null;
  /** Empty for no encryption. */
  readonly keyFile: string;
}

const PUTS = { command: 'put', keySize: 8, valSize: VALUE_BYTES, keys: 100_000 } as const;
const CLIENTS = { clients: 1_000, conns: 100, timeoutMs: 10_000, token: '' };
/** Uploads lag behind writes, so without a warm-up the start of a round would have none. */
const WARM_UP_SECONDS = 0.5;
const UPLOAD_TIMEOUT_MS = 60_000;
const UPLOAD_POLL_MS = 100;
const RESTORE_TIMEOUT_MS = 300_000;

export class BackupCluster {
  readonly cluster: Cluster;
  readonly #setup: ClusterSetup;
  /** Runs the member that is restored from the backup. */
  readonly #fleet: Fleet;
  readonly #url: string | null;
  readonly #keyFlags: readonly string[];
  readonly #abort = new AbortController();

  /** `stop` removes `directory`. */
  constructor(directory: string, setup: ClusterSetup) {
    this.#setup = setup;
    this.#fleet = new Fleet(directory);
    this.#url = setup.url === null ? null : newArchiveUrl(setup.url, directory);
    this.#keyFlags = setup.keyFile === '' ? [] : ['--backup-key-file', setup.keyFile];
    const backup = this.#url === null ? [] : ['--backup-url', this.#url, ...this.#keyFlags];
    const flags = [...backup, ...setup.program.flags];
    this.cluster = new Cluster(directory, { ...setup.program, flags });
  }

  async start(): Promise<void> {
    await this.cluster.bootstrap(this.#setup.members);
    await this.uploaded();
  }

  /** Sends puts to all members. Rejects if any fails. A timed load starts with a warm-up. */
  async put(length: LoadLength): Promise<LoadResult> {
    const ports = this.cluster.members.map(({ address }) => address.port);
    const load = new Load(
      ports.map((port) => ({ host: '127.0.0.1', port })),
      CLIENTS,
    );
    try {
      await load.connect();
      const workload = new Workload(PUTS);
      if ('seconds' in length) await load.run(workload, { ...length, seconds: WARM_UP_SECONDS });
      const result = await load.run(workload, length);
      if (result.failed > 0) throw new Error(`puts failed: ${JSON.stringify(result.errors)}`);
      return result;
    } finally {
      load.close();
    }
  }

  revision(): Promise<number> {
    return currentRevision(this.cluster.members[0]!.channel);
  }

  /** Resolves when the current revision can be restored, or at once if there is no backup. */
  async uploaded(): Promise<void> {
    if (this.#url === null) return;
    const revision = await this.revision();
    const isUploaded = async (): Promise<boolean> => {
      this.cluster.assertRunning();
      return Math.max(...(await this.#samples('conclave_archive_revision'))) >= revision;
    };
    if (await waitUntil(isUploaded, UPLOAD_TIMEOUT_MS, UPLOAD_POLL_MS)) return;
    const log = this.cluster.members.map(({ child }) => child.output).join('\n');
    throw new Error(`revision ${revision} was not uploaded to ${this.#url}:\n${log}`);
  }

  /** Returns the sum of a counter over all members and labels. */
  async total(counter: string): Promise<number> {
    return (await this.#samples(counter)).reduce((sum, value) => sum + value, 0);
  }

  /** Sends SIGKILL to all members before it returns. */
  async kill(): Promise<void> {
    await Promise.all(this.cluster.members.map((member) => this.cluster.kill(member)));
  }

  /** Times `conclavectl backup restore`, and reads the revision from a member started on its result. */
  async restore(): Promise<{ seconds: number; revision: number }> {
    const [port, peerPort] = (await freePorts(2)) as [number, number];
    const [name, peerUrl] = ['restored', `http://127.0.0.1:${peerPort}`];
    const { command } = this.#setup.program;
    const [node, file] = command as [string, string];
    const args = [
      ...[path.join(path.dirname(file), 'conclavectl.js'), 'backup', 'restore', ...this.#keyFlags],
      ...['--from', this.#url!, '--data-dir', path.join(this.#fleet.directory, name)],
      ...['--name', name, '--initial-cluster', `${name}=${peerUrl}`],
      ...['--initial-advertise-peer-urls', peerUrl],
    ];
    const options = { timeout: RESTORE_TIMEOUT_MS, signal: this.#abort.signal };
    const ms = await elapsedMs(() => promisify(execFile)(node, args, options));
    this.#abort.signal.throwIfAborted();
    this.#fleet.member({ name, port, peerUrl }, { command, flags: [], env: {} });
    await this.#fleet.healthy();
    const channel = new Channel(port);
    const revision = await currentRevision(channel).finally(() => channel.close());
    return { seconds: ms / 1_000, revision };
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.cluster.stop();
    await this.#fleet.stop();
  }

  async #samples(name: string): Promise<number[]> {
    const pages = await Promise.all(
      this.cluster.members.map(({ address }) => get(`http://127.0.0.1:${address.port}/metrics`)),
    );
    const sample = new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm');
    return pages.flatMap(({ body }) => [...body.matchAll(sample)].map((match) => Number(match[1])));
  }
}

/** An archive belongs to one cluster, so each cluster gets its own location. */
function newArchiveUrl(base: string, directory: string): string {
  const url = base === '' ? pathToFileURL(directory) : new URL(base);
  url.pathname = path.posix.join('/', url.pathname, `archive-${randomBytes(6).toString('hex')}`);
  return url.href;
}
