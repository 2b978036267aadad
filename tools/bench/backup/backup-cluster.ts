/** A cluster with or without a continuous backup, and the measurements that it supports. */
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { KvService } from '@conclave/wire';
import type { MemberSlot } from '../../../apps/e2e/src/testing/cluster/cluster.js';
import { Cluster, type Program, runCommand } from '../cluster.js';
import { KeySpace, runRound } from '../key-load.js';
import { Load, type LoadShape, elapsedMs, holdsWithin } from '../load.js';
import { type Figures, sum } from '../results.js';

/** Puts per second of the open loop. */
export const STEADY_RATE = 2_000;
const CLIENTS = { clients: 1_000, conns: 100 };
const LOSS_CLIENTS = 100;
/** Uploads lag behind writes, so without a warm-up the start of a round would have none. */
const WARM_UP_SECONDS = 0.5;
const LARGE_VALUE_BYTES = 20_000;
const UPLOAD_TIMEOUT_MS = 600_000;
const UPLOAD_POLL_MS = 100;

export interface Acknowledgment {
  readonly revision: number;
  readonly atMs: number;
}

export class BackupCluster {
  readonly #keys = new KeySpace(100_000);

  private constructor(
    readonly cluster: Cluster,
    readonly url: string | null,
    readonly keyFlags: readonly string[],
  ) {}

  /** `base` is null for no backup, and empty for a directory next to the data directories. */
  static async start(program: Program, members: number, base: string | null, keyFile: string) {
    const keyFlags = keyFile === '' ? [] : [`--backup-key-file=${keyFile}`];
    let url: string | null = null;
    const configure = (member: MemberSlot): void => {
      if (base === null) return;
      url ??= newArchiveUrl(base, path.dirname(member.dataDir));
      member.flags = [`--backup-url=${url}`, ...keyFlags];
    };
    const cluster = await Cluster.start(program, { members, configure });
    const system = new BackupCluster(cluster, url, keyFlags);
    await system.#uploaded();
    return system;
  }

  /** Measures a closed loop and then an open loop, for `seconds` each. */
  async measureWrites(seconds: number): Promise<Figures> {
    const requests = () => this.#total('conclave_archive_requests_total');
    const [before, startMs] = [await requests(), performance.now()];
    const saturated = await this.#put({ seconds });
    // Uploads that are still in progress must not slow down the next measurement.
    await this.#uploaded();
    const steady = await this.#put({ seconds, rate: STEADY_RATE });
    const requestsPerSecond =
      (((await requests()) - before) * 1_000) / (performance.now() - startMs);
    await this.#uploaded();
    const [p99Ms, steadyP99Ms] = [saturated.latencyMs(99), steady.latencyMs(99)];
    return { perSecond: saturated.perSecond, p99Ms, steadyP99Ms, requestsPerSecond };
  }

  /** The only full backup is that of the empty store, so every revision is replayed. Stops the cluster. */
  async measureReplay(total: number): Promise<Figures> {
    const fullBackups = () => this.#total('conclave_archive_full_backups_total');
    const before = await fullBackups();
    await this.#put({ total });
    const expected = await this.#uploaded();
    if ((await fullBackups()) > before) {
      throw new Error('a full backup was taken during the writes, which would shorten the replay');
    }
    const { seconds, revision } = await this.#killAndRestore();
    if (revision !== expected) throw new Error(`restored revision ${revision}, not ${expected}`);
    return { seconds };
  }

  /** Adds incompressible values to a cluster without a backup, and returns the same cluster with one. */
  async fill(megabytes: number, base: string): Promise<BackupCluster> {
    const { cluster } = this;
    const total = (megabytes * 1_000_000) / LARGE_VALUE_BYTES;
    await new Load({ clients: LOSS_CLIENTS, total }, (_client, index) => {
      const put = { key: Buffer.from(`large/${index}`), value: randomBytes(LARGE_VALUE_BYTES) };
      return cluster.first.connection.call(KvService.put, put);
    }).checked();
    return new BackupCluster(cluster, newArchiveUrl(base, path.dirname(cluster.first.dataDir)), []);
  }

  /** Restarts the cluster without its backup, or with the backup and one test restore after another. */
  async restart(isBackedUp: boolean): Promise<void> {
    const flags = isBackedUp ? [`--backup-url=${this.url}`, '--backup-verify-interval=1s'] : [];
    for (const member of this.cluster.members) member.flags = flags;
    await this.cluster.restartAll();
    if (isBackedUp) await this.#uploaded();
  }

  /** Measures a closed loop, without waiting for uploads. */
  async measureThroughput(seconds: number): Promise<Figures> {
    return { perSecond: (await this.#put({ seconds })).perSecond };
  }

  /** Stops the cluster. */
  async measureRestore(): Promise<Figures> {
    await this.#uploaded();
    return { seconds: (await this.#killAndRestore()).seconds };
  }

  /** Kills all members under load, and compares the acknowledged writes with the restored revision. */
  async measureLoss(seconds: number): Promise<Figures> {
    const { members } = this.cluster;
    const acknowledged: Acknowledgment[] = [];
    const writes = new Load({ clients: LOSS_CLIENTS }, async (client) => {
      const put = { key: this.#keys.key(), value: this.#keys.value() };
      const { header } = await members[client % members.length]!.connection.call(
        KvService.put,
        put,
      );
      acknowledged.push({ revision: header!.revision, atMs: performance.now() });
    });
    // The random part makes the kill independent of the upload schedule.
    await sleep(1_000 * (seconds + Math.random()));
    void writes.finish();
    if (writes.rejected > 0) await writes.checked();
    const killedMs = performance.now();
    return lossOf(acknowledged, (await this.#killAndRestore()).revision, killedMs);
  }

  /** Sends puts to all members. Rejects if any fails. A timed load starts with a warm-up. */
  async #put(length: Partial<LoadShape>): Promise<Load> {
    const shape = { ...CLIENTS, ...length, warmupSeconds: length.seconds ? WARM_UP_SECONDS : 0 };
    return (await runRound(this.cluster, shape, this.#keys.mix(0))).checked();
  }

  /** Returns the current revision when it can be restored, or at once if there is no backup. */
  async #uploaded(): Promise<number> {
    const revision = await this.cluster.first.connection.revision();
    const isUploaded = async (): Promise<boolean> =>
      !this.url ||
      Math.max(...(await this.cluster.samples('conclave_archive_revision'))) >= revision;
    if (await holdsWithin(UPLOAD_TIMEOUT_MS, isUploaded, UPLOAD_POLL_MS)) return revision;
    const log = this.cluster.members.map(({ process }) => process.output.slice(-4_000)).join('\n');
    throw new Error(`revision ${revision} was not uploaded to ${this.url}:\n${log}`);
  }

  async #total(counter: string): Promise<number> {
    return sum(await this.cluster.samples(counter));
  }

  /** Times `conclavectl backup restore`, and reads the revision from a member started on its result. */
  async #killAndRestore(): Promise<{ seconds: number; revision: number }> {
    const { cluster } = this;
    await Promise.all(cluster.members.map((member) => cluster.kill(member)));
    let ms = 0;
    const configure = async ({ name, dataDir, peerUrl }: MemberSlot): Promise<void> => {
      const flags = [
        `--from=${this.url}`,
        `--data-dir=${dataDir}`,
        `--name=${name}`,
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        ...this.keyFlags,
      ];
      const command = [...cluster.program.restoreCommand, 'backup', 'restore', ...flags];
      ms = await elapsedMs(() => runCommand(...command));
    };
    const read = (restored: Cluster) => restored.first.connection.revision();
    const revision = await Cluster.run(cluster.program, { members: 1, configure }, read);
    await cluster.stop();
    return { seconds: ms / 1_000, revision };
  }
}

/** An archive belongs to one cluster, so each cluster gets its own location. */
function newArchiveUrl(base: string, directory: string): string {
  const url = base === '' ? pathToFileURL(directory) : new URL(base);
  url.pathname = path.posix.join('/', url.pathname, `archive-${randomBytes(6).toString('hex')}`);
  if (url.protocol === 'file:') mkdirSync(url, { recursive: true });
  return url.href;
}

/** The window starts at the first acknowledgment of a write that was not restored. */
export function lossOf(
  acknowledged: readonly Acknowledgment[],
  restoredRevision: number,
  killedMs: number,
): Figures {
  const lost = acknowledged.filter(({ revision }) => revision > restoredRevision);
  const firstMs = lost.reduce((first, { atMs }) => Math.min(first, atMs), killedMs);
  return { windowMs: killedMs - firstMs, lostWrites: lost.length };
}
