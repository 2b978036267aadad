import {
  type Clock,
  type DiskFailure,
  EMPTY_BYTES,
  type Engine,
  type EngineSnapshot,
  type Revision,
  hexId,
  fatalCauseOf,
} from '@conclave/base';
import { readCompactions } from '@conclave/mvcc';
import {
  type BackupHeader,
  type BackupPoint,
  type BackupSection,
  Backups,
  CONCLAVE_BUCKET,
  CONCLAVE_KEY_FORM,
  type Throttle,
  type Sha256,
} from '@conclave/snapshot';
import {
  ETCD_ROWS,
  CONCLAVE_ROWS,
  type RowRange,
  STATE_FORMAT,
  type StateMachine,
  readEtcdTables,
  readSnapshotHead,
} from '@conclave/statemachine';

const KIB = 1024;
/** Capturing a state is retried if it coincides with a compaction, which rarely happens twice. */
const ATTEMPTS_MAX = 5;

const SECTIONS: readonly BackupSection[] = [
  ...CONCLAVE_ROWS.map((range) => ({
    ...bounds(range),
    bucket: CONCLAVE_BUCKET,
    form: CONCLAVE_KEY_FORM,
  })),
  ...ETCD_ROWS.map((range) => ({
    ...bounds(range),
    bucket: range.bucket,
    form: { prefix: EMPTY_BYTES, skip: 1 },
  })),
];

export interface BackupServicePorts {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly machine: StateMachine;
  readonly clock: Clock;
  /** The version recorded in a backup's header. */
  readonly version: string;
  /** The member's current engine. */
  engine(): Engine;
  /** Starts the batch that a backup waits for, which would otherwise follow the next poll. */
  requestBatch?(): void;
  /** See `ScanSource`. */
  scanRowsMax?(): number;
  readonly throttle: Throttle;
  sha256(): Sha256;
  /** Returns a unique 64-bit ID in hex. */
  newId(): string;
  /** Called if the state cannot be read. The process must exit. */
  fatal(message: string, cause?: 'damaged'): void;
}

/**
 * Creates the backup service for this member's state machine and engine.
 *
 * The state is captured inside the store's `whenWritten`. At that point, every write that was
 * acknowledged before the request is in the engine, and the engine snapshot matches the recorded
 * revision exactly.
 */
export function createBackups(ports: BackupServicePorts): Backups {
  return new Backups(
    {
      backupsMax: 4,
      retentionTicks: 600,
      stallTicksMax: 3_000,
      // Each message has a fixed cost on the member, a gateway and the client.
      chunkBytes: 128 * KIB,
    },
    {
      take: (begin, done) => capture(ports, 1, begin, done),
      sha256: () => ports.sha256(),
      throttle: ports.throttle,
    },
  );
}

type CaptureDone = (failure: string | null, point: BackupPoint | null) => void;

function capture(
  ports: BackupServicePorts,
  attempt: number,
  begin: () => (() => void) | null,
  done: CaptureDone,
): void {
  const { store } = ports.machine;
  if (store.isCopying) {
    done('a migration into this cluster is in progress; try again later', null);
    return;
  }
  store.whenWritten(() => {
    const end = begin();
    if (end === null) return;
    const engine = ports.engine();
    const snapshot = {
      ...withFatalFailures(engine.snapshot(), ports),
      scanRowsMax: () => ports.scanRowsMax?.() ?? Infinity,
    };
    const revision = store.writtenRevision;
    const head = createHeader(ports, revision, store.compactRevision);
    store.hashAt(revision, (hash) => {
      const finish: PointDone = (error, point) => {
        if (point === null) snapshot.release();
        done(error, point === null ? null : { ...point, hash });
        end();
      };
      readCompactions(snapshot, (failure, compactRevision) => {
        // A compaction may have been applied but not yet written to the engine.
        const moved = compactRevision !== head.compactRevision;
        if (failure !== null) finish(failure, null);
        else if (!moved) readPoint(engine, snapshot, head, finish);
        else if (attempt === ATTEMPTS_MAX)
          finish('a compaction is in progress; try again later', null);
        else {
          snapshot.release();
          end();
          capture(ports, attempt + 1, begin, done);
        }
      });
    });
  });
  ports.requestBatch?.();
}

/** A failed read means that the disk is damaged, so it stops the member, as for any other read. */
function withFatalFailures(snapshot: EngineSnapshot, ports: BackupServicePorts): EngineSnapshot {
  const checked =
    <T>(done: (failure: DiskFailure | null, result: T) => void): typeof done =>
    (failure, result) => {
      done(failure, result);
      if (failure === null) return;
      ports.fatal(
        `state: read for a backup failed: ${failure.code} ${failure.message}`,
        fatalCauseOf(failure),
      );
    };
  return {
    get: (keys, done) => snapshot.get(keys, checked(done)),
    scan: (lo, hi, limit, done) => snapshot.scan(lo, hi, limit, checked(done)),
    release: () => snapshot.release(),
  };
}

type PointDone = (failure: string | null, point: Omit<BackupPoint, 'hash'> | null) => void;

/** Reads everything for a `BackupPoint` except its hash. */
function readPoint(
  engine: Engine,
  snapshot: EngineSnapshot,
  head: Omit<BackupHeader, 'index' | 'term' | 'feature'>,
  done: PointDone,
): void {
  readSnapshotHead(snapshot, (failure, position) => {
    if (position === null) return done(failure, null);
    readEtcdTables(snapshot, (error, tables) => {
      if (tables === null) return done(error, null);
      engine.measure((measureFailure, sizeBound) => {
        if (measureFailure !== null)
          return done(`${measureFailure.code}: ${measureFailure.message}`, null);
        const { index, term, feature } = position;
        const header = { ...head, index, term, feature };
        done(null, { snapshot, head: header, tables, sections: SECTIONS, sizeBound });
      });
    });
  });
}

function bounds({ lo, hi }: RowRange): Pick<BackupSection, 'lo' | 'hi'> {
  return { lo: new Uint8Array([lo]), hi: hi > 255 ? null : new Uint8Array([hi]) };
}

function createHeader(
  ports: BackupServicePorts,
  revision: Revision,
  compactRevision: Revision,
): Omit<BackupHeader, 'index' | 'term' | 'feature'> {
  return {
    id: ports.newId(),
    clusterId: hexId(ports.clusterId),
    memberId: hexId(ports.memberId),
    revision,
    compactRevision,
    stateFormat: STATE_FORMAT,
    version: ports.version,
    createdMs: ports.clock.wallMs(),
    members: ports.machine.members.map(({ id, name, peerURLs, isLearner }) => ({
      id: hexId(id),
      name,
      peerURLs,
      isLearner,
    })),
  };
}
