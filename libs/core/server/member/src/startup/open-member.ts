/**
 * Creates or opens a member's data, and verifies that its log and state match. `initial-log.ts`
 * determines what a new member starts with.
 */
import {
  ConclaveError,
  type CurrentState,
  type DataDirectory,
  type DiskFailure,
  type Engine,
  type LogDisk,
  type Probe,
  type Scheduler,
  REPLACE_MEMBER_ADVICE,
  withCodeOf,
} from '@conclave/base';
import type { LoadLimit } from '@conclave/memory';
import { createLogSync, type DurableLog, FIRST_SEGMENT, openLog } from '@conclave/log';
import { KV_OPTIONS } from '@conclave/mvcc';
import type { MemberIdentity } from '@conclave/recovery';
import {
  StateMachine,
  type V2State,
  describeEntry,
  digestState,
  entryId,
} from '@conclave/statemachine';
import { type Entry, EntryType, type HardState } from '@conclave/wire';
import type { InitialLog } from './initial-log.js';
import { type OpenedLog, repairLog } from './repair-log.js';

/** Bounds the size that a log file may declare. Larger than any reasonable request limit. */
const ENTRY_BYTES_MAX = 64 * 1024 * 1024;

/** The data directory of one member. */
export interface MemberDirectory extends DataDirectory {
  /** The path to show in messages. */
  readonly path: string;
  /** Null before the first bootstrap has completed. */
  readonly identity: MemberIdentity | null;
  readonly logDisk: LogDisk;
  /** Removes what an incomplete bootstrap left behind. */
  beginBootstrapSync(): void;
  /** Commits the bootstrap. From then on, the member exists. */
  finishBootstrapSync(identity: MemberIdentity, current: CurrentState): void;
  openState(
    stateNumber: number,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
    repaired?: (what: string) => void,
  ): void;
}

export interface OpenMemberOptions {
  readonly logSegmentBytes: number;
  readonly store: ConstructorParameters<typeof StateMachine>[0]['store'];
  /** The highest feature number that this build supports. */
  readonly featureSupported: number;
  /** How long an unused simple token stays valid. Defaults to etcd's value. */
  readonly tokenTtlMs?: number;
  /** The ID of an entry that cannot be applied. */
  readonly skipEntry?: string;
}

export interface OpenMemberPorts {
  readonly probe: Probe;
  readonly scheduler: Scheduler;
  readonly fatal: (message: string, cause?: 'damaged') => void;
  /** Absent in a build without the v2 API. */
  readonly v2?: V2State | undefined;
  readonly loadLimit?: LoadLimit | undefined;
  /** For tests: creates an instrumented state machine. */
  readonly newMachine?: (...parts: ConstructorParameters<typeof StateMachine>) => StateMachine;
}

/** A member's data, opened and verified. */
export interface OpenedMember extends MemberIdentity {
  readonly home: MemberDirectory;
  readonly engine: Engine;
  readonly log: DurableLog;
  readonly machine: StateMachine;
  /** Whether this start created the data directory. */
  readonly bootstrapped: boolean;
  /** The index of `skipEntry`, or 0. */
  readonly skippedIndex: number;
  /** Null unless the state was restored, and no entry has been applied to it. */
  readonly stateDigest: number | null;
}

export type OpenMemberDone = (failure: Error | null, member: OpenedMember | null) => void;

/** `bootstrap` has the identity and initial log for a first start, and is null for a restart. */
export function openMember(
  home: MemberDirectory,
  bootstrap: { readonly identity: MemberIdentity; readonly initialLog: InitialLog } | null,
  options: OpenMemberOptions,
  ports: OpenMemberPorts,
  done: OpenMemberDone,
): void {
  const loaded = (failure: Error | null, log: DurableLog | null, engine: Engine | null): void => {
    if (log === null) return done(failure, null);
    // The process may go on to replace the data, so nothing stays open after a failure.
    const fail = (error: Error | null): void => log.close(() => done(error, null));
    if (engine === null) return fail(failure);
    const parts = { log, engine, bootstrapped: bootstrap !== null };
    loadState(home, parts, options, ports, (error, member) => {
      if (error === null) done(null, member);
      else engine.close((cause) => fail(withCodeOf(cause, error)));
    });
  };
  if (bootstrap === null) reopen(home, options, ports, loaded);
  else
    bootstrapMember(
      home,
      bootstrap.identity,
      bootstrap.initialLog,
      options,
      (engine, filled) => filled(null),
      loaded,
    );
}

type PartsDone = (failure: Error | null, log: DurableLog | null, engine: Engine | null) => void;

/**
 * Creates a member's data. After a crash at any point, the next start begins again. `fill` may
 * write to the empty state, and must make it durable before it calls back.
 */
export function bootstrapMember(
  home: MemberDirectory,
  identity: MemberIdentity,
  initialLog: InitialLog,
  { logSegmentBytes }: Pick<OpenMemberOptions, 'logSegmentBytes'>,
  fill: (engine: Engine, filled: (failure: Error | null) => void) => void,
  done: PartsDone,
): void {
  home.beginBootstrapSync();
  const options = logOptions(identity, logSegmentBytes);
  const { cut, hardState, entries } = initialLog;
  createLogSync(home.logDisk, options, { ...hardState, commit: cut.index }, cut);
  openEngine(home, 1, null, (error, engine) => {
    if (engine === null) return done(error, null, null);
    fill(engine, (fillError) => {
      if (fillError !== null) return done(fillError, null, null);
      const opened = openLog(home.logDisk, options, FIRST_SEGMENT);
      if (!opened.ok) {
        return done(new Error(`cannot open the new WAL: ${opened.message}`), null, null);
      }
      const begun = (failure: Error | null): void => {
        if (failure !== null) return done(failure, null, null);
        home.finishBootstrapSync(identity, { stateNumber: 1, firstSegment: FIRST_SEGMENT });
        done(null, opened.log, engine);
      };
      if (entries.length === 0) begun(null);
      else appendNow(opened.log, { hardState, entries }, begun);
    });
  });
}

function reopen(
  home: MemberDirectory,
  { logSegmentBytes, skipEntry = '' }: OpenMemberOptions,
  { probe }: OpenMemberPorts,
  done: PartsDone,
): void {
  const { identity, current } = home;
  if (identity === null) throw new Error('cannot reopen a member that was never bootstrapped');
  const options = logOptions(identity, logSegmentBytes);
  const finish = (result: OpenedLog, failure: Error | null, engine: Engine | null): void => {
    // Close the unused engine, and ignore the result.
    const fail = (error: Error): void =>
      engine === null ? done(error, null, null) : engine.close(() => done(error, null, null));
    if (!result.ok) {
      const text = `cannot open the WAL of ${home.path}: ${result.message}`;
      return fail(new ConclaveError(result.code, text));
    }
    const { log, recovered } = result;
    if (recovered.tornBytes > 0) {
      const message = 'truncated an incomplete, unacknowledged write at the end of the WAL';
      probe.log('info', message, { bytes: recovered.tornBytes });
    }
    const refusal = skipEntry === '' ? null : checkSkippedEntry(log, skipEntry, probe);
    if (refusal === null) done(failure, log, engine);
    else log.close(() => fail(new Error(`--unsafe-skip-entry ${skipEntry}: ${refusal}`)));
  };
  // The engine opens on its own threads while the log is read on this one.
  let opened: OpenedLog | null = null;
  let opening: [Error | null, Engine | null] | null = null;
  const finishIfReady = (): void => {
    if (opening === null || opened === null) return;
    const [failure, engine] = opening;
    if (opened.ok || engine === null) finish(opened, failure, engine);
    else repairLog({ home, engine, probe }, options, opened, (log) => finish(log, null, engine));
  };
  openEngine(home, current.stateNumber, probe, (failure, engine) => {
    opening = [failure, engine];
    finishIfReady();
  });
  opened = openLog(home.logDisk, options, current.firstSegment);
  finishIfReady();
}

/** Returns the reason why the entry cannot be skipped, or null. */
export function checkSkippedEntry(log: DurableLog, id: string, probe: Probe): string | null {
  const index = Number.parseInt(id, 10);
  if (index <= log.cut.index) {
    return 'the entry is no longer in the log; if it was skipped, remove this flag and --force-new-cluster, or run `conclavectl recover cancel`';
  }
  const [entry] = index <= log.lastIndex ? log.readSync(index, index + 1, 1) : [];
  if (entry === undefined || entryId(entry) !== id) {
    return 'the log has no such entry; copy the whole ID, INDEX-CHECKSUM, from the "cannot apply entry" line of any member';
  }
  if (entry.type !== EntryType.NORMAL) return 'a membership change cannot be skipped';
  probe.log('warn', `skipping ${describeEntry(entry)}`);
  return null;
}

function loadState(
  home: MemberDirectory,
  parts: Pick<OpenedMember, 'log' | 'engine' | 'bootstrapped'>,
  { store, featureSupported, tokenTtlMs, skipEntry }: OpenMemberOptions,
  { scheduler, probe, fatal, v2, loadLimit, newMachine }: OpenMemberPorts,
  done: OpenMemberDone,
): void {
  const { log, engine } = parts;
  const machineArgs = [
    {
      store: { ...KV_OPTIONS, ...store },
      featureSupported,
      ...(tokenTtlMs === undefined ? {} : { tokenTtlMs }),
    },
    { engine, scheduler, probe, failed: fatal, v2, loadLimit },
  ] as const;
  const machine = newMachine?.(...machineArgs) ?? new StateMachine(...machineArgs);
  machine.load((error) => {
    if (error !== null) return done(new Error(`cannot load the state: ${error}`), null);
    const { appliedIndex } = machine;
    if (appliedIndex > log.lastIndex || appliedIndex < log.cut.index) {
      const text =
        `the state and the WAL of ${home.path} do not match: applied index ${appliedIndex}, WAL range ` +
        `(${log.cut.index}, ${log.lastIndex}]; ${REPLACE_MEMBER_ADVICE}`;
      return done(new ConclaveError('corrupt', text), null);
    }
    const { identity } = home;
    if (identity === null) throw new Error('the member has no identity after bootstrap');
    const skippedIndex = skipEntry ? Number.parseInt(skipEntry, 10) : 0;
    const member = { ...identity, ...parts, home, machine, skippedIndex, stateDigest: null };
    if (log.cut.term !== 1 || appliedIndex !== log.cut.index) return done(null, member);
    digestState(machine, engine, (failure, stateDigest) => {
      if (failure !== null) done(new Error(`cannot load the state: ${failure}`), null);
      else done(null, { ...member, stateDigest });
    });
  });
}

function logOptions(identity: MemberIdentity, segmentBytes: number): Parameters<typeof openLog>[1] {
  const { clusterId, memberId, incarnation } = identity;
  return { clusterId, memberId, incarnation, segmentBytes, entryBytesMax: ENTRY_BYTES_MAX };
}

function openEngine(
  home: MemberDirectory,
  stateNumber: number,
  probe: Probe | null,
  done: (failure: Error | null, engine: Engine | null) => void,
): void {
  const opened = (failure: DiskFailure | null, engine: Engine | null): void => {
    if (engine !== null) done(null, engine);
    else {
      const text = `cannot open the state: ${failure?.message}`;
      done(new ConclaveError(failure?.code ?? 'disk', text), null);
    }
  };
  home.openState(stateNumber, opened, (what) => {
    probe?.log('warn', 'repaired the RocksDB manifest', { what });
  });
}

function appendNow(
  log: DurableLog,
  group: { readonly hardState: HardState; readonly entries: readonly Entry[] },
  done: (failure: Error | null) => void,
): void {
  log.append(group, (failure) => {
    done(failure === null ? null : new Error(`cannot write the WAL: ${failure.message}`));
  });
}
