/** Runs the production start-up on an in-memory data directory. */
import { type Scheduler, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { dumpLog } from '@conclave/log';
import type { Done, StartupDisk, StartupPorts } from '@conclave/member';
import {
  type BootstrapFlags,
  type Contents,
  FORCE_RECORD,
  type StartFlags,
  readContents,
} from '@conclave/recovery';
import { FEATURE_SUPPORTED, readStateSummary } from '@conclave/statemachine';
import { MemoryEngine } from './memory-engine.js';
import type { MemoryHome } from './memory-home.js';

/** The flags that have a default value. */
export const START_FLAGS: Omit<StartFlags, keyof BootstrapFlags> = {
  dataDir: 'memory',
  onlyJoins: false,
  tokenKind: 'default',
  joinToken: '',
  isOnLoopback: false,
  autoJoin: null,
  force: false,
  revisionGap: 'on',
  standby: false,
  skipEntry: '',
  backupUrl: '',
  restore: null,
  feature: FEATURE_SUPPORTED,
  finalizesManually: false,
  approvedFeature: 0,
};

/** The ports of a machine that has no backup and no discovery, and reaches no peer. */
export const ISOLATED_STARTUP = {
  listen: (done) => done(),
  transport: { send: () => undefined },
  resolve: (done) => done(new Error('there is no discovery')),
  newIncarnation: () => 1n,
  deriveClusterId: () => 1n,
  queryPeer: (_url, _timeoutMs, done) => done(new Error('connection refused')),
  findSelf: (_members, done) => done(undefined),
  readBackups: (done) => done({ isBackupUsed: false, point: null }),
  removeFirstStartMark: (done) => done(undefined),
  readBackupEnd: (done) => done(null),
} satisfies Partial<StartupPorts>;

/** `home` returns the current directory, which a fault may have replaced. */
export function memoryStartupDisk(
  home: () => MemoryHome,
  scheduler: Scheduler,
  parts: Pick<StartupDisk, 'open'> & Partial<StartupDisk>,
): StartupDisk {
  const unsupported = (done: Done<void>): void => done(new Error('not supported in memory'));
  return {
    inspect: (done) => {
      const { identity } = home();
      done(identity === null ? { type: 'empty' } : { type: 'member', identity, mixed: null });
    },
    read: (done) => readMemoryHome(home(), scheduler, done),
    forceRecord: {
      read: () => {
        const bytes = home().peerFiles.readSync(FORCE_RECORD);
        return bytes && decodeUtf8(bytes);
      },
      write: (text) => {
        if (text === null) home().peerFiles.remove(FORCE_RECORD, () => undefined);
        else home().peerFiles.replaceSync(FORCE_RECORD, encodeUtf8(text));
      },
    },
    request: { read: () => null, remove: () => undefined },
    copyAside: (_requestMs, done) => done(),
    restore: (_identity, _known, _point, done) => unsupported(done),
    joinRecord: { read: () => null, write: () => undefined },
    moveAside: (_cause, done) => unsupported(done),
    salvage: (_finish, done) => unsupported(done),
    convert: unsupported,
    unmix: unsupported,
    ...parts,
  };
}

/** Reads a directory that holds a member, and changes nothing. */
export function readMemoryHome(home: MemoryHome, scheduler: Scheduler, done: Done<Contents>): void {
  const { identity, current, states, logDisk } = home;
  if (identity === null) return done(new Error('the directory is empty'));
  const engine = MemoryEngine.of(scheduler, states.engine(current.stateNumber)?.dump() ?? []);
  readStateSummary(engine, (failure, state) => {
    const contents = readContents(state ?? String(failure), (visit) => {
      const result = dumpLog(logDisk, identity, current.firstSegment, visit);
      return { ...result, damage: result.ok ? null : result.message };
    });
    done(contents);
  });
}
