/**
 * A Conclave cluster as the target of a live migration. Its Import service receives the initial
 * copy and each later revision, and finally enables client writes.
 */
import { randomUUID } from 'node:crypto';
import { Status } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { isTransient, retry } from '@conclave/sdk/transient';
import {
  type HashKVResponse,
  ImportRequest,
  type ImportResponse,
  ImportService,
  ImportStep,
  type ImportVersion,
  Lease,
} from '@conclave/wire';
import type { ProgressReporter } from '../../progress-reporter.js';
import { type RemoteCluster, isTooLarge, isUnimplemented } from '../remote-cluster.js';
import { type SnapshotTaker, readCurrent } from './source-snapshot.js';
import {
  type MigrationTarget,
  ORPHAN_TTL,
  type RevisionChanges,
  StaleTargetError,
  bytesOf,
  leasesIn,
} from './target.js';

/** The approximate size of one import step. Members apply a step without yielding. */
const STEP_BYTES = 256 * 1024;
/** A revision cannot be split across steps, and members accept 1.5 MiB per request by default. */
const REVISION_BYTES_MAX = 1024 * 1024;
const LEASES_PER_STEP = 10_000;
const BEGIN_TRIES = 40;
const BEGIN_RETRY_MS = 500;

export interface ConclaveTargetPorts {
  readonly source: RemoteCluster;
  readonly target: RemoteCluster;
  /** Stops the initial copy. */
  readonly signal: AbortSignal;
  readonly snapshot: SnapshotTaker;
}

export interface InitialCopy {
  readonly target: ConclaveTarget;
  /** The number of key versions copied. */
  readonly copied: number;
}

export class ConclaveTarget implements MigrationTarget {
  readonly #ports: ConclaveTargetPorts;
  readonly #id: string;
  readonly #leases: Set<bigint>;
  readonly recopyAdvice = 'Add --start-over to copy --from again';
  revision: number;
  compactRevision: number;

  private constructor(ports: ConclaveTargetPorts, state: ImportResponse, leases: Set<bigint>) {
    this.#ports = ports;
    this.#id = state.id;
    this.#leases = leases;
    this.revision = state.revision;
    this.compactRevision = Math.max(0, state.compactRevision);
  }

  /** Returns the state of the import, or null if the server has no Import service. */
  static stateOf(target: RemoteCluster): Promise<ImportResponse | null> {
    return target.requestOrNull(ImportService.state, {}, isUnimplemented);
  }

  /** Resumes an import whose initial copy is complete. */
  static async resume(ports: ConclaveTargetPorts, state: ImportResponse): Promise<ConclaveTarget> {
    return new ConclaveTarget(ports, state, await ports.target.leases());
  }

  /** Copies a snapshot of the source, replacing the data of any earlier import. */
  static async fill(ports: ConclaveTargetPorts, bar: ProgressReporter): Promise<InitialCopy> {
    const { target } = ports;
    const snapshot = await ports.snapshot(ports.source);
    try {
      ports.signal.throwIfAborted();
      const { id } = await begin(target);
      const step = (fields: Partial<ImportRequest>): Promise<ImportResponse> =>
        target.request(ImportService.step, { id, step: ImportStep.COPY, ...fields });
      for await (const leases of snapshot.leases()) await step({ leases: [...leases] });
      // Read the next batch while the previous one is being written.
      let sent: Promise<unknown> = Promise.resolve();
      let copied = 0;
      for await (const versions of batchesOf(snapshot.versions(bar))) {
        await sent;
        ports.signal.throwIfAborted();
        sent = step({ versions }).catch((error: unknown) => {
          throw copyFailure(error, versions);
        });
        copied += versions.length;
        sent.catch(() => undefined);
      }
      await sent;
      const [users, compactRevision] = [await snapshot.users(), await snapshot.compactRevision()];
      const state = await step({ step: ImportStep.OPEN, users, compactRevision });
      return { target: await ConclaveTarget.resume(ports, state), copied };
    } finally {
      bar.end();
      snapshot.close();
    }
  }

  /**
   * Ends the import with an empty copy, and returns the revision that the cluster is left at.
   * `beforeEnd` runs while the cluster is empty and still rejects writes.
   */
  static async discard(target: RemoteCluster, beforeEnd: () => Promise<void>): Promise<number> {
    const { id, revision: served } = await begin(target);
    // Revisions never decrease, and clients may have read the copy. Compacting past the revision
    // that their watches expect next cancels those watches, and invalidates cached reads.
    const compactRevision = served > 1 ? served + 2 : 0;
    const open = { id, step: ImportStep.OPEN, compactRevision };
    const { revision } = await target.request(ImportService.step, open);
    await beforeEnd();
    await end(target, id, revision, async () => (await ConclaveTarget.stateOf(target))?.id === '');
    return revision;
  }

  async write(revisions: readonly RevisionChanges[]): Promise<void> {
    let versions: ImportVersion[] = [];
    let bytes = 0;
    const leases = await this.#newLeases([...leasesIn(revisions)]);
    for (const revision of revisions) {
      const more = revision.versions.reduce((sum, version) => sum + bytesOf(version), 0);
      if (more > REVISION_BYTES_MAX && revision.versions.length > 1) {
        throw new StaleTargetError(
          `revision ${revision.main} is too large to replicate in one request`,
        );
      }
      if (versions.length > 0 && bytes + more > STEP_BYTES) {
        await this.#follow({ versions, leases });
        versions = [];
        bytes = 0;
      }
      for (const version of revision.versions) versions.push(version);
      bytes += more;
    }
    if (versions.length > 0) await this.#follow({ versions, leases });
  }

  async compact(revision: number): Promise<void> {
    await this.#follow({ compactRevision: revision });
  }

  async setLeases(ttls: ReadonlyMap<bigint, number>): Promise<void> {
    // Another process may have added leases.
    const there = await this.#ports.target.leases();
    const gone = [...there].filter((id) => !ttls.has(id));
    const leases = [...ttls].map(([ID, TTL]) => Lease.create({ ID, TTL }));
    for (let at = 0; at < Math.max(leases.length, gone.length); at += LEASES_PER_STEP) {
      const to = at + LEASES_PER_STEP;
      await this.#follow({ leases: leases.slice(at, to), goneLeases: gone.slice(at, to) });
    }
    for (const id of gone) this.#leases.delete(id);
  }

  async setUsers(): Promise<null> {
    const { source, target } = this.#ports;
    const [onSource, onTarget] = [await source.authState(), await target.authState()];
    if (onSource !== null) {
      if (onSource.revision === onTarget?.revision && onSource.enabled === onTarget.enabled)
        return null;
    } else if ((await source.usersText()) === '' && (await target.usersText()) === '') return null;
    // No RPC returns password hashes, so they come from a snapshot.
    const users = await readCurrent(source, this.#ports.snapshot, async (snapshot) => {
      const found = await snapshot.users();
      return Math.max(1, found.revision) < (onSource?.revision ?? 0) ? null : found;
    });
    await this.#follow({ users });
    return null;
  }

  hash(): Promise<HashKVResponse> {
    return this.#ports.target.hash(0);
  }

  open(revision: number): Promise<void> {
    return end(this.#ports.target, this.#id, revision, () => this.isOpen());
  }

  async isOpen(): Promise<boolean> {
    const { target } = this.#ports;
    const state = await ConclaveTarget.stateOf(target);
    if (state?.id !== '') return false;
    // `discard` leaves no keys at a compacted revision that the copy never reached.
    const { compactRevision } = state;
    if (compactRevision > this.revision && (await target.keyCount(compactRevision)) === 0) {
      throw new Error('the migration was aborted by another command');
    }
    return true;
  }

  close(): void {
    // There is nothing to release.
  }

  async #follow(fields: Partial<ImportRequest>): Promise<void> {
    const request = { id: this.#id, step: ImportStep.FOLLOW, ...fields };
    const send = (): Promise<ImportResponse> =>
      this.#ports.target.request(ImportService.step, request).catch((error: unknown) => {
        throw copyFailure(error, fields.versions ?? []);
      });
    let state = await send();
    const last = fields.versions?.at(-1)?.kv?.modRevision ?? 0;
    // A step that fails partway reports no error. Repeating it fails at the first version, with the
    // reason.
    if (state.revision < last) state = await send();
    this.revision = state.revision;
    this.compactRevision = Math.max(0, state.compactRevision);
    for (const { ID } of fields.leases ?? []) this.#leases.add(ID);
  }

  /** Returns the leases that the target lacks, with the TTLs that the source granted. */
  async #newLeases(ids: readonly bigint[]): Promise<Lease[]> {
    const lacking = ids.filter((id) => !this.#leases.has(id));
    if (lacking.length === 0) return [];
    const ttls = await this.#ports.source.ttlsOf(lacking);
    return lacking.map((ID) => Lease.create({ ID, TTL: ttls.get(ID) ?? ORPHAN_TTL }));
  }
}

/** Starts a new import, which replaces any earlier one. */
async function begin(target: RemoteCluster): Promise<ImportResponse> {
  const id = randomUUID();
  return retry(
    () => target.request(ImportService.step, { id, step: ImportStep.BEGIN }),
    BEGIN_RETRY_MS,
    (error, tries) => isTransient(error) && tries <= BEGIN_TRIES,
  );
}

async function end(
  target: RemoteCluster,
  id: string,
  revision: number,
  hasEnded: () => Promise<boolean>,
): Promise<void> {
  try {
    await target.request(ImportService.step, { id, step: ImportStep.END, revision });
  } catch (error) {
    // If the first response was lost, the retry is rejected although the step succeeded.
    if (!(await hasEnded())) throw error;
  }
}

/** Adds the rejected revisions, and the fix where it is known, to the target's error. */
function copyFailure(error: unknown, versions: readonly ImportVersion[]): unknown {
  if (!(error instanceof ClientError) || versions.length === 0) return error;
  const [first, last] = [versions[0]?.kv?.modRevision, versions.at(-1)?.kv?.modRevision];
  const revisions = first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
  const hasBumpMarker = versions.some(({ kv }) => kv?.key.length === 0);
  let fix = '';
  if (isTooLarge(error) && !error.message.includes('memory'))
    fix = '. Set --max-request-bytes on --to (members and gateways) as high as on --from';
  else if (hasBumpMarker && error.status === Status.FAILED_PRECONDITION) {
    fix = '. --from was restored with --bump-revision: upgrade all members of --to to this release';
  }
  return new Error(`--to rejected ${revisions}: ${error.message}${fix}`);
}

async function* batchesOf(
  slices: AsyncIterable<readonly ImportVersion[]>,
): AsyncGenerator<ImportVersion[]> {
  let chunk: ImportVersion[] = [];
  let bytes = 0;
  for await (const versions of slices) {
    for (const version of versions) {
      const more = bytesOf(version);
      if (chunk.length > 0 && bytes + more > STEP_BYTES) {
        yield chunk;
        chunk = [];
        bytes = 0;
      }
      chunk.push(version);
      bytes += more;
    }
  }
  if (chunk.length > 0) yield chunk;
}
