/**
 * Any etcd-compatible server as the target of a live migration. It must have been restored from a
 * snapshot of the source.
 *
 * etcd's API cannot write at a given revision. So each later revision of the source becomes one
 * transaction with the same changes in the same order, which gets the same revision as long as no
 * other client writes. Leases are granted with their original IDs, and kept alive during the
 * migration.
 */
import { EMPTY_BYTES } from '@conclave/base';
import {
  DeleteRangeRequest,
  type HashKVResponse,
  type KeyValue,
  KvService,
  LeaseService,
  PutRequest,
  type RequestOp,
} from '@conclave/wire';
import type { RemoteCluster } from '../remote-cluster.js';
import { LeaseKeeper } from './lease-keeper.js';
import { type MigrationTarget, ORPHAN_TTL, type RevisionChanges, leasesIn } from './target.js';

/** etcd's default of --max-txn-ops. */
const OPS_MAX = 128;

export class EtcdTarget implements MigrationTarget {
  readonly #source: RemoteCluster;
  readonly #target: RemoteCluster;
  readonly #keeper: LeaseKeeper;
  readonly recopyAdvice =
    'Restore --to from a snapshot of --from, and do not let clients write to it; see docs/guides/operators/migrate-from-etcd.md';
  revision = 0;
  compactRevision = 0;

  private constructor(source: RemoteCluster, target: RemoteCluster) {
    this.#source = source;
    this.#target = target;
    this.#keeper = new LeaseKeeper(target);
  }

  static async open(source: RemoteCluster, target: RemoteCluster): Promise<EtcdTarget> {
    const revision = await target.revision();
    const compacted = await target.compactRevision(0);
    const opened = new EtcdTarget(source, target);
    opened.revision = revision;
    opened.compactRevision = compacted;
    await opened.#keeper.follow().catch((error: unknown) => {
      opened.close();
      throw error;
    });
    return opened;
  }

  async write(revisions: readonly RevisionChanges[]): Promise<void> {
    await this.#grant([...leasesIn(revisions)]);
    for (const revision of revisions) {
      if (revision.main > this.revision) await this.#write(revision);
    }
  }

  async compact(revision: number): Promise<void> {
    await this.#target.requestOrNull(KvService.compact, { revision }, mentions('been compacted'));
    this.compactRevision = revision;
  }

  async setLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    await this.#grant([...ttls.keys()]);
    for (const ID of await this.#target.leases()) {
      if (ttls.has(ID)) continue;
      const { keys } = await this.#target.request(LeaseService.leaseTimeToLive, { ID, keys: true });
      // Revoking a lease that still has keys would create a revision that the source does not have.
      if (keys.length === 0) await this.#revoke(ID);
    }
  }

  async setUsers(): Promise<string | null> {
    const [onSource, onTarget] = [await this.#source.authState(), await this.#target.authState()];
    const isSame =
      onSource === null || onTarget === null
        ? (await this.#source.usersText()) === (await this.#target.usersText())
        : onSource.revision === onTarget.revision && onSource.enabled === onTarget.enabled;
    if (isSame) return null;
    return (
      'users or roles changed on --from after its snapshot was taken, and the etcd API cannot copy ' +
      'passwords. Make the same changes on --to, or restore it from a newer snapshot, then try again'
    );
  }

  hash(): Promise<HashKVResponse> {
    return this.#target.hash(0);
  }

  async open(): Promise<void> {
    // This target never rejected client writes.
  }

  /** Detects that clients are writing to the target. */
  async isOpen(): Promise<boolean> {
    const revision = await this.#target.revision();
    // One replicated revision may be in flight.
    return revision > this.revision + 1;
  }

  close(): void {
    this.#keeper.close();
  }

  async #write({ main, versions }: RevisionChanges): Promise<void> {
    const kvs = versions.flatMap(({ kv }) => (kv === null ? [] : [kv]));
    const success = kvs.length <= OPS_MAX ? kvs.map(opOf) : await this.#mergeDeletions(kvs);
    if (success === null) return this.#revokeFor(main, kvs);
    await this.#once(main, () => this.#target.endpoints.request(KvService.txn, { success }));
  }

  /**
   * Applies a request exactly once. If the response is lost, the target's revision shows whether it
   * was applied.
   */
  async #once(
    main: number,
    send: () => Promise<{ readonly header: { readonly revision: number } | null }>,
  ): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      let landed: number;
      try {
        landed = (await send()).header?.revision ?? 0;
      } catch (error) {
        await this.#target.backOff(error, attempt);
        landed = await this.#target.revision();
        if (landed === main - 1) continue;
      }
      if (landed !== main) {
        throw new Error(
          `revision ${main} of --from became revision ${landed} on --to: another client is writing to --to. ` +
            'Restore --to from a snapshot again, and do not let clients write to it before the switch',
        );
      }
      this.revision = main;
      return;
    }
  }

  /**
   * Merges consecutive deletions into ranges. Returns null if there are still too many operations.
   */
  async #mergeDeletions(kvs: readonly KeyValue[]): Promise<RequestOp[] | null> {
    const ops: RequestOp[] = [];
    for (let at = 0; at < kvs.length && ops.length <= OPS_MAX;) {
      let end = at + 1;
      if (isDeletion(kvs[at])) while (isDeletion(kvs[end])) end++;
      const run = kvs.slice(at, end);
      if (run.length === 1) ops.push(opOf(run[0] as KeyValue));
      else ops.push(...(await this.#ranges(run, OPS_MAX - ops.length)));
      at = end;
    }
    return ops.length <= OPS_MAX ? ops : null;
  }

  /**
   * Returns range deletions that cover exactly the keys of `run`. Stops searching after `max`
   * ranges.
   */
  async #ranges(run: readonly KeyValue[], max: number): Promise<RequestOp[]> {
    const key = (run[0] as KeyValue).key;
    const last = (run[run.length - 1] as KeyValue).key;
    const rangeEnd = Buffer.concat([last, Uint8Array.of(0)]);
    const isSorted = run.every((kv, i) => {
      return i === 0 || Buffer.compare((run[i - 1] as KeyValue).key, kv.key) < 0;
    });
    const range = { key, rangeEnd, countOnly: true };
    if (isSorted && (await this.#target.request(KvService.range, range)).count === run.length) {
      return [deletion(key, rangeEnd)];
    }
    const half = run.length >> 1;
    const lower = half === 1 ? [deletion(key)] : await this.#ranges(run.slice(0, half), max);
    if (lower.length > max) return lower;
    const upper = run.slice(half);
    if (upper.length === 1) return [...lower, deletion((upper[0] as KeyValue).key)];
    return [...lower, ...(await this.#ranges(upper, max - lower.length))];
  }

  /**
   * Too many scattered deletions for one transaction can only be reproduced by revoking their
   * lease.
   */
  async #revokeFor(main: number, kvs: readonly KeyValue[]): Promise<void> {
    const { kvs: found } = await this.#target.request(KvService.range, {
      key: kvs[0]?.key ?? EMPTY_BYTES,
    });
    const ID = found[0]?.lease ?? 0n;
    const { keys } = await this.#target.request(LeaseService.leaseTimeToLive, { ID, keys: true });
    if (!kvs.every(isDeletion) || ID === 0n || keys.length !== kvs.length) {
      throw new Error(
        `revision ${main} has ${kvs.length} changes, but a transaction on --to is limited to ${OPS_MAX} operations. ` +
          'Restore --to from a newer snapshot of --from',
      );
    }
    await this.#once(main, () => this.#target.endpoints.request(LeaseService.leaseRevoke, { ID }));
    this.#keeper.forget(ID);
  }

  async #grant(ids: readonly bigint[]): Promise<void> {
    const lacking = ids.filter((id) => !this.#keeper.has(id));
    if (lacking.length === 0) return;
    const ttls = await this.#source.ttlsOf(lacking);
    for (const ID of lacking) {
      const TTL = ttls.get(ID) ?? ORPHAN_TTL;
      await this.#target.requestOrNull(
        LeaseService.leaseGrant,
        { ID, TTL },
        mentions('already exists'),
      );
      this.#keeper.keep(ID, TTL);
    }
  }

  async #revoke(ID: bigint): Promise<void> {
    this.#keeper.forget(ID);
    await this.#target.requestOrNull(LeaseService.leaseRevoke, { ID }, mentions('not found'));
  }
}

function mentions(text: string): (error: Error) => boolean {
  return ({ message }) => message.includes(text);
}

function isDeletion(kv: KeyValue | undefined): boolean {
  return kv?.version === 0;
}

function opOf(kv: KeyValue): RequestOp {
  if (isDeletion(kv)) return deletion(kv.key);
  const { key, value, lease } = kv;
  return {
    request: { $case: 'requestPut', requestPut: PutRequest.create({ key, value, lease }) },
  };
}

function deletion(key: Uint8Array, rangeEnd: Uint8Array = EMPTY_BYTES): RequestOp {
  const requestDeleteRange = DeleteRangeRequest.create({ key, rangeEnd });
  return { request: { $case: 'requestDeleteRange', requestDeleteRange } };
}
