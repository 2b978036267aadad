/**
 * Creates the data directory of one member of a new cluster from an existing state.
 *
 * A `StateSource` writes the state under `<data-dir>/restoring`. The state is then loaded into a
 * member's state machine, and its revision and HashKV are compared with the source's. Finally
 * `restoring/member` is renamed to `member`, and `restoring` is removed.
 *
 * A failure leaves nothing behind. After a crash, `restoring` remains, and no member starts on the
 * directory unless only that removal was missing. While `restoring` exists, no member has run on
 * the directory, so the command can safely be repeated.
 *
 * IDs are derived from the names, URLs and token, as in etcd. All members that are created with the
 * same flags from the same source start with the same log and state.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Engine, NO_PROBE, type Revision, hexId } from '@conclave/base';
import { bootstrapMember, resolveInitialMembers, restoredLog } from '@conclave/member';
import { bumpedRevisionRow } from '@conclave/mvcc';
import type { BootstrapFlags, KnownPeer } from '@conclave/recovery';
import { FEATURE_MIN, type GapMode, StateMachine, restoredRows } from '@conclave/statemachine';
import {
  MemberDirectory,
  NODE_FS,
  RESTORING,
  clusterId,
  makeDirectory,
  memberId,
  syncDirectorySync,
} from '@conclave/storage';
import { V2Keys } from '@conclave/v2-service';
import { REVOCATIONS_FILE } from '@conclave/wire';
import type { ProgressReporter } from '../progress-reporter.js';
import { OwnerChange, missingDirectories } from './directory-owner.js';
import { whenWritten, writeRows } from './state-rows.js';

/**
 * The size of the initial, empty segment. A running member allocates segments according to its
 * flags.
 */
const LOG_SEGMENT_BYTES = 4 * 1024 * 1024;

export interface NewMember extends Pick<BootstrapFlags, 'name' | 'initialCluster'> {
  readonly dataDir: string;
  readonly token: string;
  /**
   * Added to the state's revision. If it is not 0, all earlier revisions are marked as compacted.
   */
  readonly bumpRevision: number;
  /** Whether new writes skip the revisions that lost writes may have used. */
  readonly revisionGap: GapMode;
  /** The highest revision that is known to have been issued. It must be the same on all members. */
  readonly highestRevision?: Revision;
  /**
   * A separate directory for the log, which must not exist yet. By default, the log is in
   * `dataDir`.
   */
  readonly walDir?: string;
}

/** The new cluster, and which of its members a directory belongs to. */
export interface NewCluster extends Pick<
  NewMember,
  'bumpRevision' | 'revisionGap' | 'highestRevision'
> {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly members: readonly KnownPeer[];
  /** Random by default. */
  readonly incarnation?: bigint;
}

/** The expected properties of a state after `fill`. */
export interface FilledState {
  readonly revision: Revision;
  /** HashKV at `revision`, or null if the source does not record it. */
  readonly hash: number | null;
}

export interface StateSource {
  /** The new cluster starts with this feature number, but at least with `FEATURE_MIN`. */
  readonly feature: number;
  /**
   * Writes the complete state into an empty engine, without the old cluster's members. Error
   * messages are meant for the operator.
   */
  fill(engine: Engine, bar: ProgressReporter): Promise<FilledState>;
  close(): void;
}

export interface NewMemberReport {
  readonly clusterId: string;
  readonly memberId: string;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly hash: number;
  readonly keys: number;
  /** False if new writes can get the revisions of lost writes. */
  readonly hasRevisionGap: boolean;
  /** Set if root could not give the files to the owner of the data directory. */
  readonly ownerWarning?: string;
}

/**
 * `open` validates the source before anything is created. Error messages are meant for the
 * operator.
 */
export async function createRestoredMember(
  member: NewMember,
  open: () => Promise<StateSource>,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const dataDir = path.resolve(member.dataDir);
  requireEmptyDirectory(dataDir);
  const { walDir } = member;
  if (walDir !== undefined && fs.existsSync(walDir)) throw new Error(`wal-dir "${walDir}" exists`);
  const owner = OwnerChange.forDirectory(dataDir);
  const source = await open();
  const created: string[] = [];
  try {
    const walRoot =
      walDir === undefined ? [] : missingDirectories(path.resolve(walDir)).slice(0, 1);
    makeDirectories(dataDir, owner, created);
    const restoring = path.join(dataDir, RESTORING);
    discardCrashedRun(restoring);
    if (owner !== null) {
      // `build` would create these, but their owner can be changed only if they are opened while empty.
      makeDirectories(restoring, owner);
      if (walDir !== undefined) makeDirectories(path.resolve(walDir), owner);
    }
    const report = await build(restoring, source, member, bar);
    const ownerWarning = owner?.apply([created[0] ?? dataDir, ...walRoot]) ?? null;
    fs.renameSync(path.join(restoring, 'member'), path.join(dataDir, 'member'));
    for (const directory of [dataDir, restoring]) syncDirectorySync(NODE_FS, directory);
    fs.rmdirSync(restoring);
    for (const directory of [dataDir, ...created.map((name) => path.dirname(name))])
      syncDirectorySync(NODE_FS, directory);
    return ownerWarning === null ? report : { ...report, ownerWarning };
  } catch (error) {
    fs.rmSync(path.join(dataDir, RESTORING), { recursive: true, force: true });
    for (const directory of created.reverse()) fs.rmdirSync(directory);
    if (walDir !== undefined) fs.rmSync(walDir, { recursive: true, force: true });
    throw error;
  } finally {
    owner?.close();
    bar.end();
    source.close();
  }
}

function requireEmptyDirectory(dataDir: string): void {
  if (!fs.existsSync(dataDir)) return;
  const all = fs.readdirSync(dataDir);
  const ours = all.includes(RESTORING) ? [RESTORING, 'member'] : [];
  const names = all.filter((name) => ![...ours, REVOCATIONS_FILE, 'lost+found'].includes(name));
  if (names.length > 0) {
    throw new Error(
      `data-dir "${dataDir}" is not empty; specify a new directory, or move ${names[0]} out of it`,
    );
  }
}

/** Appends the directories that it creates to `created`, outermost first. */
function makeDirectories(target: string, owner: OwnerChange | null, created: string[] = []): void {
  for (const directory of missingDirectories(target)) {
    fs.mkdirSync(directory, { mode: 0o700 });
    created.push(directory);
    owner?.add(directory);
  }
}

/** `restoring` is removed last, because it marks `member` as unused. */
function discardCrashedRun(restoring: string): void {
  makeDirectory(restoring);
  syncDirectorySync(NODE_FS, path.dirname(restoring));
  const moved = path.join(path.dirname(restoring), 'member');
  for (const left of [moved, restoring]) fs.rmSync(left, { recursive: true, force: true });
}

async function build(
  directory: string,
  source: StateSource,
  { name, token, walDir, ...flags }: NewMember,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const home = await MemberDirectory.open(directory, walDir ?? null);
  try {
    const members = resolveInitialMembers(flags, (urls) => memberId(urls, token));
    const self = members.find((m) => m.name === name);
    if (self === undefined) throw new Error(`couldn't find local name "${name}"`);
    const ids = { clusterId: clusterId(members.map((m) => m.id)), memberId: self.id };
    return await fillMember(home, source, { ...flags, ...ids, members }, bar);
  } finally {
    await home.close();
  }
}

/** Creates the log, the state and the identity in an empty member directory, and verifies the state. */
export async function fillMember(
  home: MemberDirectory,
  source: StateSource,
  cluster: NewCluster,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const { members, bumpRevision, revisionGap, highestRevision = 0 } = cluster;
  const { incarnation = randomBytes(8).readBigUInt64BE() | 1n } = cluster;
  const identity = { clusterId: cluster.clusterId, memberId: cluster.memberId, incarnation };
  const recovery = { skipsRevisions: revisionGap !== 'off', highestRevision };
  const beginning = restoredLog(members.map((m) => m.id));
  const state = await new Promise<StateReport>((resolve, reject) => {
    let report: StateReport;
    const fill = async (engine: Engine): Promise<void> => {
      const filled = await source.fill(engine, bar);
      // A source may know its feature number only after `fill`.
      const feature = Math.max(source.feature, FEATURE_MIN);
      const rows = restoredRows({ ...beginning.cut, feature, members, recovery });
      await writeRows(engine, rows);
      const revision = filled.revision + bumpRevision;
      if (bumpRevision > 0) await writeRows(engine, [bumpedRevisionRow(revision)]);
      await whenWritten((done) => engine.flush(done));
      report = await readBack(engine);
      compare(report, { revision, hash: bumpRevision > 0 ? null : filled.hash });
    };
    bootstrapMember(
      home,
      identity,
      beginning,
      { logSegmentBytes: LOG_SEGMENT_BYTES },
      (engine, filled) => {
        const close = (): Promise<void> => closed(engine);
        const failed = (error: unknown): Promise<void> => close().then(() => reject(error));
        fill(engine).then(() => close().then(() => filled(null)), failed);
      },
      (failure, log) => {
        if (log === null) reject(failure);
        else whenWritten((done) => log.close(done)).then(() => resolve(report), reject);
      },
    );
  });
  return {
    ...state,
    hasRevisionGap: recovery.skipsRevisions,
    clusterId: hexId(identity.clusterId),
    memberId: hexId(identity.memberId),
  };
}

type StateReport = Pick<NewMemberReport, 'revision' | 'compactRevision' | 'hash' | 'keys'>;

function closed(engine: Engine): Promise<void> {
  return new Promise((resolve) => engine.close(() => resolve()));
}

/** Loads the state as a member would. */
async function readBack(engine: Engine): Promise<StateReport> {
  const scheduler = { yieldTo: (task: () => void) => void setImmediate(task) };
  // The writes are done, and sequential reads are cheaper from a snapshot.
  const snapshot = engine.snapshot();
  return new Promise<StateReport>((resolve, reject) => {
    const refuse = (text: string): void => reject(new Error(text));
    const machine = new StateMachine(
      { store: {} },
      { engine: snapshot, scheduler, probe: NO_PROBE, failed: refuse, v2: new V2Keys() },
    );
    machine.load((failure) => {
      if (failure !== null) return refuse(`cannot load the restored state: ${failure}`);
      const { store } = machine;
      store.hashKv(0, (result) => {
        if (!result.ok) return refuse(`cannot hash the restored state: ${result.code}`);
        const { revision, compactRevision, keyCount } = store;
        resolve({ revision, compactRevision, keys: keyCount, hash: result.hash });
      });
    });
  }).finally(() => snapshot.release());
}

function compare(state: StateReport, { revision, hash }: FilledState): void {
  if (state.revision !== revision) {
    throw new Error(
      `the restored state is at revision ${state.revision}, but the backup records ${revision}`,
    );
  }
  if (hash !== null && state.hash !== hash) {
    throw new Error(`the restored state has hash ${state.hash}, but the backup records ${hash}`);
  }
}
