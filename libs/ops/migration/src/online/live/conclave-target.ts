/**
 * A Conclave cluster as the target of a live migration. Its Import service receives the initial
 * copy and each later revision, and finally enables client writes.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Status } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { type EtcdDatabase, NODE_FS, writeAllSync } from '@conclave/storage';
import {
  type HashKVResponse,
  ImportRequest,
  type ImportResponse,
  ImportService,
  ImportStep,
  type ImportUsers,
  type ImportVersion,
  KeyValue,
  Lease,
  MaintenanceService,
  Role,
  User,
} from '@conclave/wire';
import { keyRevisionOf, openDatabase } from '../../etcd-files/open-database.js';
import type { ProgressReporter } from '../../progress-reporter.js';
import { type RemoteCluster, isTooLarge, isUnimplemented } from '../remote-cluster.js';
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
/** Members of a new cluster need a few seconds to agree on their supported features. */
const FEATURE_TRIES = 40;
const FEATURE_RETRY_MS = 500;

export interface ConclaveTargetPorts {
  readonly source: RemoteCluster;
  readonly target: RemoteCluster;
  /** Stops the initial copy. */
  readonly signal: AbortSignal;
  /** Takes a new snapshot of the source. */
  snapshot(): Promise<SourceSnapshot>;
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
    const snapshot = await ports.snapshot();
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

  /** Ends the import with an empty copy, and returns the revision that the cluster is left at. */
  static async discard(target: RemoteCluster): Promise<number> {
    const { id, revision: served } = await begin(target);
    // Revisions never decrease, and clients may have read the copy. Compacting past the revision
    // that their watches expect next cancels those watches, and invalidates cached reads.
    const compactRevision = served > 1 ? served + 2 : 0;
    const open = { id, step: ImportStep.OPEN, compactRevision };
    const { revision } = await target.request(ImportService.step, open);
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
    const snapshot = await this.#ports.snapshot();
    try {
      await this.#follow({ users: await snapshot.users() });
    } finally {
      snapshot.close();
    }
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
  for (let attempt = 0; ; attempt++) {
    try {
      return await target.request(ImportService.step, { id, step: ImportStep.BEGIN });
    } catch (error) {
      const isEarly = error instanceof ClientError && error.status === Status.UNIMPLEMENTED;
      if (!isEarly || attempt === FEATURE_TRIES) throw error;
      await pause(FEATURE_RETRY_MS);
    }
  }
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
  if (isTooLarge(error))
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

/**
 * A snapshot of the source in a temporary file, which `close` deletes. etcd's database cannot be
 * read as a stream, because any page may refer to an earlier one.
 */
export class SourceSnapshot {
  /** Deletes the file and its directory. */
  readonly #remove: () => void;
  readonly #database: EtcdDatabase;

  private constructor(remove: () => void, database: EtcdDatabase) {
    this.#remove = remove;
    this.#database = database;
  }

  /**
   * `parent` needs space for the source's whole database. Null selects the system's temporary
   * directory.
   */
  static async take(
    source: RemoteCluster,
    parent: string | null,
    bar: ProgressReporter,
  ): Promise<SourceSnapshot> {
    const directory = fs.mkdtempSync(path.join(parent ?? os.tmpdir(), 'conclave-migrate-'));
    const remove = (): void => {
      process.off('exit', remove);
      fs.rmSync(directory, { recursive: true, force: true });
    };
    process.on('exit', remove);
    try {
      const file = path.join(directory, 'snapshot.db');
      for (let attempt = 0; ; attempt++) {
        try {
          await receive(source, file, bar);
          break;
        } catch (error) {
          await source.backOff(error, attempt);
        }
      }
      const database = openDatabase(file);
      await database.verifyChecksum(() => undefined);
      return new SourceSnapshot(remove, database);
    } catch (error) {
      remove();
      throw error;
    }
  }

  async *versions(bar: ProgressReporter): AsyncGenerator<readonly ImportVersion[]> {
    for await (const rows of this.#database.rows('key', bar.show)) {
      yield rows.map(({ key, value }) => {
        const { main, sub } = keyRevisionOf(this.#database, key);
        const kv = KeyValue.decode(value);
        // A tombstone stores only its key, so take the revision from the row.
        return { kv: { ...kv, modRevision: main }, sub };
      });
    }
  }

  async *leases(): AsyncGenerator<readonly Lease[]> {
    for await (const rows of this.#database.rows('lease')) {
      yield rows.map(({ value }) => Lease.decode(value));
    }
  }

  /** Returns 0 if there has been no compaction. */
  async compactRevision(): Promise<number> {
    const finished = await this.#database.compacted('finishedCompactRev');
    return Math.max(0, finished, await this.#database.compacted('scheduledCompactRev'));
  }

  async users(): Promise<ImportUsers> {
    const users: User[] = [];
    for await (const rows of this.#database.rows('authUsers')) {
      for (const { value } of rows) users.push(User.decode(value));
    }
    const roles: Role[] = [];
    for await (const rows of this.#database.rows('authRoles')) {
      for (const { value } of rows) roles.push(Role.decode(value));
    }
    const enabled = (await this.#database.value('auth', 'authEnabled'))?.[0] === 1;
    const revision = await this.#database.number('auth', 'authRevision');
    return { enabled, revision, users, roles };
  }

  close(): void {
    this.#database.close();
    this.#remove();
  }
}

/** Downloads the snapshot from one endpoint. The caller verifies the SHA-256 at its end. */
async function receive(source: RemoteCluster, file: string, bar: ProgressReporter): Promise<void> {
  const options = { endpoint: await source.nextEndpoint() };
  const responses = source.endpoints.requestStream(MaintenanceService.snapshot, {}, options);
  const fd = fs.openSync(file, 'w', 0o600);
  try {
    let bytes = 0;
    for await (const { blob, remainingBytes } of responses) {
      writeAllSync(NODE_FS, fd, blob, bytes);
      bytes += blob.length;
      bar.show(bytes, bytes + remainingBytes);
    }
  } finally {
    fs.closeSync(fd);
    bar.end();
  }
}
