/** Draws the scenarios in which accidents happen to disks, addresses, flags and backups. */
import { Random } from '@conclave/base';
import type { DrawnArchiveSettings } from '../archive/archive-settings.js';
import type { DrawnMemberSettings } from '../processes/member-settings.js';

/** These are harmless if they affect a minority. */
const MILD = [
  'wipe',
  'unmount',
  'revert',
  'reuse-address',
  'reset-archive',
  'reset-discovery',
] as const;
/** The repetitions make those accidents twice as likely. */
const SEVERE = [
  'clone-over-peer',
  'clone-nearby',
  'clone-isolated',
  'force',
  'unmount',
  'revert',
] as const;
const ORDINARY = ['crash', 'partition'] as const;

export interface Accident {
  readonly atMs: number;
  readonly kind: (typeof MILD | typeof SEVERE | typeof ORDINARY)[number];
  /** Seeds the choice of victims and durations. */
  readonly salt: number;
}

export interface Recovery {
  /** With `none`, the operator repairs what the accidents have left. After an `outage`, the lost hosts return. */
  readonly disaster: 'none' | 'member-loss' | 'quorum-loss' | 'outage' | 'total-loss' | 'fork';
  /** What happens to one step of the procedure. `partial` does it on only some hosts. */
  readonly slip: 'none' | 'skip' | 'repeat' | 'interrupt' | 'partial';
  /** Afterwards, the operator puts back the disks from before the disaster. */
  readonly isUndone?: boolean;
  readonly salt: number;
}

export interface AccidentScenario {
  readonly seed: number;
  readonly members: number;
  /** How members without data start: as in etcd, or with `--auto-join` and flags or a token. */
  readonly bootstrap: 'static' | 'auto-join' | 'discovery';
  /** `restore-from` is `--backup-url` and `--restore-from`, which both stay set. */
  readonly backup: 'none' | 'backup-url' | 'restore-from';
  /** The number of entries that a log retains. With few, members catch up by snapshots. */
  readonly logEntries: number;
  /** The chance that a leader receives a write, twice per second. */
  readonly writeChance: number;
  /** Whether each accident has one victim, and leaves time for its repair. */
  readonly isMild: boolean;
  /** `--replace-dead-after`. Absent or 0: only a member of the same name is replaced. */
  readonly replaceDeadMs?: number;
  /** Adds clients that list and watch, and a job that compacts. */
  readonly hasWatchers?: boolean;
  /** Before the recoveries, each host gets the `--initial-cluster` that this history would have left. */
  readonly history?: 'unchanged' | 'grown' | 'shrunk';
  readonly faults: readonly Accident[];
  /** These follow the accidents, one after the other. */
  readonly recoveries?: readonly Recovery[];
}

export interface AccidentDrawOptions {
  readonly kinds?: readonly Accident['kind'][];
  readonly override?: Partial<AccidentScenario>;
}

/** By then, the cluster has bootstrapped, raised its feature number and uploaded a full backup. */
const FIRST_MS = 6_000;

export function drawAccidents(seed: number, options: AccidentDrawOptions = {}): AccidentScenario {
  const random = new Random(seed ^ 0x5eed_0036);
  const bootstrap = random.pick(['static', 'auto-join', 'auto-join', 'discovery'] as const);
  const backups = ['none', 'backup-url', 'restore-from'] as const;
  const settings = {
    seed,
    members: random.pick([1, 3, 3, 3, 3, 3, 3, 5]),
    bootstrap,
    backup: random.pick(bootstrap === 'static' ? backups.slice(0, 2) : backups),
    logEntries: random.pick([3, 5_000]),
    writeChance: random.pick([1, 1, 0.2]),
    isMild: random.chance(0.15),
    replaceDeadMs: random.pick([0, 0, 5_000]),
    ...options.override,
  };
  const applies = (kind: Accident['kind']): boolean =>
    (kind !== 'reset-archive' || settings.backup !== 'none') &&
    (kind !== 'reset-discovery' || settings.bootstrap === 'discovery');
  const { isMild } = settings;
  const kinds = options.kinds ?? [...MILD, ...(isMild ? [] : SEVERE)].filter(applies);
  const faults: Accident[] = [];
  let atMs = FIRST_MS;
  for (let left = 1 + random.below(isMild ? 2 : 4); left > 0; left--) {
    faults.push({ atMs, kind: random.pick(kinds), salt: random.uint32() });
    atMs += (isMild && left > 1 ? 15_000 : 0) + random.below(random.pick([1_000, 6_000, 12_000]));
  }
  for (let left = random.below(4); left > 0; left--) {
    const kind = random.pick(ORDINARY);
    faults.push({
      atMs: FIRST_MS + random.below(atMs - FIRST_MS + 1),
      kind,
      salt: random.uint32(),
    });
  }
  return { faults: faults.sort((a, b) => a.atMs - b.atMs), ...settings };
}

export const ARCHIVE_SETTINGS: DrawnArchiveSettings = {
  fullBackupIntervalMs: 3_600_000,
  maxAgeMs: 0,
  uploadIntervalMs: 500,
  followIntervalMs: 2_000,
  objectBytes: 1 << 20,
  pageSize: 1_000,
  latencyMs: 5,
  failureChance: 0,
  outageEveryMs: 0,
};

/** Long ticks and small files, because these scenarios must be cheap. */
export function memberSettings({ logEntries }: AccidentScenario): DrawnMemberSettings {
  return {
    tickMs: 200,
    electionTicks: 5,
    snapshotCount: logEntries,
    catchUpEntries: logEntries,
    flushIntervalMs: 2_000,
    flushBytes: 1 << 20,
    overlayBytesMax: 1 << 26,
    segmentBytes: 16 * 1024,
    compactionBatchRows: 1_000,
    cacheBytesMax: 100_000,
    chunkBytes: 16 * 1024,
    streamQueueBytesMax: 4_000,
    historyRowsMax: 50,
    fragmentBytesMax: 2_000,
    strictReconfig: true,
    maxLearners: 1,
    disk: { minMs: 0.05, meanMs: 1 },
    archive: ARCHIVE_SETTINGS,
  };
}
