/**
 * Makes the data directory of one member of a new cluster around a state that comes from elsewhere.
 *
 * The state's source fills it below `<data-dir>/restoring` and says what it must then be; it is read back
 * into the very state machine a member runs, and compared by revision and HashKV. The last step renames
 * `restoring/member` to `member`. What is refused leaves nothing behind, and a run that was killed leaves
 * a directory that no member starts on, unless all but the removal of the empty `restoring` was done. While
 * that is there no member has started on what is beside it, so the same command may always do it again.
 *
 * Ids are new, derived from names, URLs and token as etcd does; every member made with the same flags from
 * the same source begins with the same log and state.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Engine, NO_PROBE, type Revision, hexId } from '@conclave/base';
import {
  type FoundingFlags,
  type KnownPeer,
  bear,
  foundersOf,
  restoredWith,
} from '@conclave/member';
import { bumpedRevisionRow } from '@conclave/mvcc';
import { StateMachine, restoredRows } from '@conclave/statemachine';
import {
  MemberDirectory,
  NODE_FS,
  RESTORING,
  clusterId,
  makeDirectory,
  memberId,
  syncDirectorySync,
} from '@conclave/storage';
import type { ProgressReporter } from '../progress-reporter.js';
import { ended, writeRows } from './engine-writes.js';

/** Of a log that nothing is written to yet; a start makes room as its flags say. */
const LOG_SEGMENT_BYTES = 4 * 1024 * 1024;

export interface NewMember extends Pick<FoundingFlags, 'name' | 'initialCluster'> {
  readonly dataDir: string;
  readonly token: string;
  /** Added to the revision of the state, everything before compacted; 0: as it is. */
  readonly bumpRevision: number;
  /** A directory for the log alone, which is not there yet; without one it is in `dataDir`. */
  readonly walDir?: string;
}

/** The new cluster, and which of its members a directory belongs to. */
export interface NewCluster extends Pick<NewMember, 'bumpRevision'> {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly members: readonly KnownPeer[];
}

/** What a state is, once it is whole. */
export interface FilledState {
  readonly revision: Revision;
  /** HashKV at it; null: nobody has told. */
  readonly hash: number | null;
}

export interface StateSource {
  /** The feature number that the new cluster begins with. */
  readonly feature: number;
  /**
   * Writes a whole state into an empty engine. Of the old cluster's members it leaves nothing. Throws an
   * Error for the operator.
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
}

/** `open` looks at the source before anything is made. Throws an Error for the operator. */
export async function makeMember(
  member: NewMember,
  open: () => Promise<StateSource>,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const dataDir = path.resolve(member.dataDir);
  refuseOccupied(dataDir);
  const { walDir } = member;
  if (walDir !== undefined && fs.existsSync(walDir)) throw new Error(`wal-dir "${walDir}" exists`);
  const source = await open();
  const made: string[] = [];
  try {
    makeDirectories(dataDir, made);
    const report = await build(path.join(dataDir, RESTORING), source, member, bar);
    fs.renameSync(path.join(dataDir, RESTORING, 'member'), path.join(dataDir, 'member'));
    for (const directory of [dataDir, path.join(dataDir, RESTORING)])
      syncDirectorySync(NODE_FS, directory);
    fs.rmdirSync(path.join(dataDir, RESTORING));
    for (const directory of [dataDir, ...made.map((name) => path.dirname(name))])
      syncDirectorySync(NODE_FS, directory);
    return report;
  } catch (error) {
    fs.rmSync(path.join(dataDir, RESTORING), { recursive: true, force: true });
    for (const directory of made.reverse()) fs.rmdirSync(directory);
    if (walDir !== undefined) fs.rmSync(walDir, { recursive: true, force: true });
    throw error;
  } finally {
    bar.end();
    source.close();
  }
}

function refuseOccupied(dataDir: string): void {
  if (!fs.existsSync(dataDir)) return;
  const all = fs.readdirSync(dataDir);
  const ours = all.includes(RESTORING) ? [RESTORING, 'member'] : [];
  const names = all.filter((name) => !ours.includes(name) && name !== 'lost+found');
  if (names.length > 0) {
    throw new Error(
      `data-dir "${dataDir}" is not empty; specify a new directory, or move ${names[0]} out of it`,
    );
  }
}

/** `made`: those that were not there, outermost first. */
function makeDirectories(dataDir: string, made: string[]): void {
  const missing: string[] = [];
  for (let at = dataDir; !fs.existsSync(at); at = path.dirname(at)) missing.unshift(at);
  for (const directory of missing) {
    fs.mkdirSync(directory, { mode: 0o700 });
    made.push(directory);
  }
}

async function build(
  directory: string,
  source: StateSource,
  { name, token, bumpRevision, walDir, ...flags }: NewMember,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  // What a killed run left is of no use. `directory` goes last: it says that `member` is no member's.
  makeDirectory(directory);
  syncDirectorySync(NODE_FS, path.dirname(directory));
  const moved = path.join(path.dirname(directory), 'member');
  for (const left of [moved, directory]) fs.rmSync(left, { recursive: true, force: true });
  const home = await MemberDirectory.open(directory, walDir ?? null);
  try {
    const members = foundersOf(flags, (urls) => memberId(urls, token));
    const self = members.find((m) => m.name === name);
    if (self === undefined) throw new Error(`couldn't find local name "${name}"`);
    const ids = { clusterId: clusterId(members.map((m) => m.id)), memberId: self.id };
    return await fillMember(home, source, { ...ids, members, bumpRevision }, bar);
  } finally {
    await home.close();
  }
}

/** Creates the log, the state and the identity in an empty member directory, and verifies the state. */
export async function fillMember(
  home: MemberDirectory,
  source: StateSource,
  { members, bumpRevision, ...ids }: NewCluster,
  bar: ProgressReporter,
): Promise<NewMemberReport> {
  const identity = { ...ids, incarnation: randomBytes(8).readBigUInt64BE() | 1n };
  const beginning = restoredWith(members.map((m) => m.id));
  const state = await new Promise<StateReport>((resolve, reject) => {
    let report: StateReport;
    const fill = async (engine: Engine): Promise<void> => {
      const filled = await source.fill(engine, bar);
      const rows = restoredRows({ ...beginning.cut, feature: source.feature, members });
      await writeRows(engine, rows);
      const revision = filled.revision + bumpRevision;
      if (bumpRevision > 0) await writeRows(engine, [bumpedRevisionRow(revision)]);
      await ended((done) => engine.flush(done));
      report = await readBack(engine);
      compare(report, { revision, hash: bumpRevision > 0 ? null : filled.hash });
    };
    bear(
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
        else ended((done) => log.close(done)).then(() => resolve(report), reject);
      },
    );
  });
  return {
    ...state,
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
  // Nothing is written any more, and a snapshot is read in order at less cost.
  const snapshot = engine.snapshot();
  return new Promise<StateReport>((resolve, reject) => {
    const refuse = (text: string): void => reject(new Error(text));
    const machine = new StateMachine(
      { store: {} },
      { engine: snapshot, scheduler, probe: NO_PROBE, failed: refuse },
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
