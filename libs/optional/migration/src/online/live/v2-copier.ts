/**
 * Copies the v2 keys of one Conclave cluster to another during the switch.
 *
 * Keys are read from a snapshot, because listings omit hidden keys, and are written through the v2
 * API. That API cannot set an index. So the target's index
 * is first raised to the source's, one write at a time. Otherwise new in-order keys would sort
 * before the copied ones, and an old `prevIndex` or `waitIndex` could refer to a different change.
 *
 * Invariant: v2 keys on the target are deleted only while it has the marker key, which is created
 * only on a target without v2 keys. Its value identifies the process that is copying.
 */
import { randomUUID } from 'node:crypto';
import { formatCount } from '@conclave/base';
import { V2StoreErrorCode } from '@conclave/v2-service';
import { type V2Counts, type V2Request, type V2Response, V2Service } from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import { type RemoteCluster, isUnimplemented } from '../remote-cluster.js';
import { type SnapshotTaker, type V2Entry, readCurrent } from './source-snapshot.js';

const MARKER = '/_conclave-migration';
/** The number of writes in flight. */
const CONCURRENCY = 128;
const SKIP_ADVICE = 'To switch without the v2 keys of --from, add --skip-v2-keys';

export interface V2CopierPorts {
  /** Null to copy no keys, and only delete those of an unfinished copy. */
  readonly source: RemoteCluster | null;
  readonly target: RemoteCluster;
  readonly snapshot: SnapshotTaker;
  readonly report: MigrationReporter;
  readonly signal: AbortSignal;
}

export class V2Copier {
  readonly #ports: V2CopierPorts;
  readonly #id = randomUUID();
  /** The keys on the target. Null unless this process holds the marker. */
  #copied: readonly V2Entry[] | null = null;

  constructor(ports: V2CopierPorts) {
    this.#ports = ports;
  }

  /** The number of client writes that the source has applied. Expirations do not count. */
  sourceWrites(): Promise<number> {
    const { source } = this.#ports;
    return source === null ? Promise.resolve(0) : writesOn(source);
  }

  /**
   * Does the slow part while clients still use the source. Throws if the keys cannot be copied.
   */
  async prepare(): Promise<void> {
    if (await this.#claim(await this.#keysOn(this.#ports.source))) await this.#raiseIndex();
  }

  /** Replaces the keys of any earlier copy with the source's current keys. */
  async copy(): Promise<void> {
    const keys = await this.#keysOn(this.#ports.source);
    if (!(await this.#claim(keys))) return;
    await this.#raiseIndex();
    const roots = (this.#copied ?? []).filter(({ path }) => path.lastIndexOf('/') === 0);
    await this.#writeAll(
      roots.map(({ path }) => ({ method: 'DELETE', path, recursive: true })),
      V2StoreErrorCode.NOT_FOUND,
    );
    this.#copied = keys;
    const [dirs, files] = [keys.filter(({ dir }) => dir), keys.filter(({ dir }) => !dir)];
    await this.#writeAll(
      dirs.map(({ path }) => ({ method: 'PUT', path, dir: true })),
      V2StoreErrorCode.NOT_FILE,
    );
    await this.#writeAll(
      files.map(({ path, value, expiration }) => ({ method: 'PUT', path, val: value, expiration })),
    );
    // Directories expire last, because writing a key would recreate its expired parent without a TTL.
    const update = { method: 'PUT', dir: true, prevExist: true };
    await this.#writeAll(
      dirs.flatMap(({ path, expiration }) =>
        expiration === 0n ? [] : [{ ...update, path, expiration }],
      ),
      V2StoreErrorCode.NOT_FOUND,
    );
  }

  /** Removes the marker, so that no later command deletes the keys. Call it before clients write. */
  async finish(): Promise<void> {
    const copied = this.#copied;
    if (copied === null) return;
    const release = { method: 'DELETE', path: MARKER, prevValue: this.#id };
    await this.#writeAll([release], V2StoreErrorCode.NOT_FOUND);
    this.#copied = null;
    if (copied.length === 0) return;
    const count = formatCount(copied.filter(({ dir }) => !dir).length, 'v2 key');
    this.#ports.report.log(`copied ${count}, with new indexes and without their event history`);
  }

  /** Takes the marker if the target's keys must change. Returns whether this process holds it. */
  async #claim(keys: readonly V2Entry[]): Promise<boolean> {
    if (this.#copied !== null) {
      await this.#touchMarker(1);
      return true;
    }
    const { target } = this.#ports;
    const marker = await readMarker(target);
    const isUnfinished = marker?.error === null;
    if (!isUnfinished && keys.length === 0) return false;
    if (marker === null) {
      throw new Error(
        `--from has v2 keys, such as ${JSON.stringify(keys[0]?.path)}, which can only be copied ` +
          `to a Conclave release with the v2 API. ${SKIP_ADVICE}`,
      );
    }
    const existing = await this.#keysOn(target);
    if (!isUnfinished && existing.length > 0) {
      if (areEqual(keys, existing)) return false;
      throw new Error(
        '--to already has v2 keys, and they differ from those of --from. Delete them, or use a ' +
          `new cluster as --to. ${SKIP_ADVICE}`,
      );
    }
    await this.#writeAll([{ method: 'PUT', path: MARKER, val: this.#id, prevExist: isUnfinished }]);
    this.#copied = existing;
    return true;
  }

  async #raiseIndex(): Promise<void> {
    const { source, target, report } = this.#ports;
    const goal = source === null ? 0 : ((await readMarker(source))?.etcdIndex ?? 0);
    const bar = report.bar('raising the v2 index');
    try {
      let index = (await readMarker(target))?.etcdIndex ?? 0;
      while (index < goal) {
        const length = Math.min(CONCURRENCY, goal - index);
        await this.#touchMarker(length);
        index += length;
        bar.show(index, goal);
      }
    } finally {
      bar.end();
    }
  }

  /** Each write raises the index by one. Throws if another process has taken the marker. */
  #touchMarker(length: number): Promise<void> {
    const touch = { method: 'PUT', path: MARKER, val: this.#id, prevValue: this.#id };
    return this.#writeAll(Array.from({ length }, () => touch));
  }

  /** Sends the requests in any order. `tolerated` is the error of a request that had no work to do. */
  async #writeAll(requests: readonly Partial<V2Request>[], tolerated?: number): Promise<void> {
    const { target, signal } = this.#ports;
    const write = async (request: Partial<V2Request>): Promise<void> => {
      const { error } = await target.request(V2Service.do, request);
      if (error === null || error.code === tolerated) return;
      throw new Error(
        `--to rejected the v2 key ${JSON.stringify(request.path)} with error ${error.code}: ` +
          'another client or migration is writing v2 keys to --to',
      );
    };
    for (let at = 0; at < requests.length; at += CONCURRENCY) {
      signal.throwIfAborted();
      await Promise.all(requests.slice(at, at + CONCURRENCY).map(write));
    }
  }

  async #keysOn(cluster: RemoteCluster | null): Promise<readonly V2Entry[]> {
    const writes = cluster === null ? 0 : await writesOn(cluster);
    if (cluster === null || writes === 0) return [];
    return readCurrent(cluster, this.#ports.snapshot, async (snapshot) => {
      const { counts, entries } = await snapshot.v2();
      if (counts === null || writesIn(counts) < writes) return null;
      return entries.filter(({ path }) => path !== MARKER);
    });
  }
}

/** Keeps the keys of an unfinished copy as they are, so that no later command deletes them. */
export async function keepV2Keys(target: RemoteCluster): Promise<void> {
  if ((await readMarker(target))?.error !== null) return;
  await target.request(V2Service.do, { method: 'DELETE', path: MARKER });
}

/** A linearizable read. Returns null for etcd, and for a release without v2 keys. */
function readMarker(cluster: RemoteCluster): Promise<V2Response | null> {
  const request = { method: 'GET', path: MARKER, quorum: true };
  return cluster.requestOrNull(V2Service.do, request, isUnimplemented);
}

async function writesOn(cluster: RemoteCluster): Promise<number> {
  // Statistics are local to a member, so the read first brings it up to date.
  if ((await readMarker(cluster)) === null) return 0;
  const { json } = await cluster.request(V2Service.stats, { name: 'store' });
  return writesIn(JSON.parse(json) as V2Counts);
}

function writesIn(counts: V2Counts): number {
  const puts = counts.setsSuccess + counts.createSuccess + counts.updateSuccess;
  return (
    puts + counts.compareAndSwapSuccess + counts.deleteSuccess + counts.compareAndDeleteSuccess
  );
}

/** Both lists are sorted by path. A key that is due may have expired on only one cluster. */
function areEqual(a: readonly V2Entry[], b: readonly V2Entry[]): boolean {
  const nowNs = BigInt(Date.now()) * 1_000_000n;
  const isLive = ({ expiration }: V2Entry): boolean => expiration === 0n || expiration > nowNs;
  const [left, right] = [a.filter(isLive), b.filter(isLive)];
  return (
    left.length === right.length &&
    left.every(({ path, dir, value }, i) => {
      const other = right[i];
      return path === other?.path && dir === other.dir && value === other.value;
    })
  );
}
