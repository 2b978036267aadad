/**
 * A scenario is plain data that fully determines a level 2 run, so the shrinker can edit it. It is
 * drawn from a seed as in swarm testing: each kind of fault is enabled or disabled for the whole
 * run.
 */
import { Random } from '@conclave/base';
import { drawArchiveSettings } from './archive/archive-settings.js';
import { type DrawnMemberSettings, drawPlacement } from './processes/member-settings.js';
import type { NetworkSettings } from './network/network.js';
import type { WorkloadSettings } from './workload/worker.js';

export const FAULTS = [
  'kill',
  'power',
  'kill-all',
  'ambush',
  'pause',
  'isolate',
  'halves',
  'one-way',
  'reset',
  'stall',
  'disk-error',
  'disk-full',
  'state-error',
  'slow-state',
  'lag',
  'mute',
  'clock-step',
  'clock-freeze',
  'wipe',
  'lose',
  'gateway',
  'gateway-pause',
  'slow-network',
  'revert',
  'other-flags',
] as const;
export type FaultKind = (typeof FAULTS)[number];

/** The faults that only auto-join scenarios have. */
export const JOIN_FAULTS = [
  'erase',
  'erase-majority',
  'corrupt',
  'rewind',
  'old-copy',
  'impostor',
  'grow',
  'join-crash',
] as const;
export type JoinFaultKind = (typeof JOIN_FAULTS)[number];

export function isJoinFault(kind: FaultKind | JoinFaultKind): kind is JoinFaultKind {
  return (JOIN_FAULTS as readonly string[]).includes(kind);
}

/** A scheduled fault. `salt` seeds the choice of target and duration. */
export interface Fault {
  readonly atMs: number;
  readonly kind: FaultKind | JoinFaultKind;
  readonly salt: number;
}

export interface Scenario {
  readonly seed: number;
  readonly members: number;
  readonly gateways: number;
  /** The number of clients of each kind. */
  readonly workers: number;
  readonly watchers: number;
  readonly leases: number;
  readonly lockers: number;
  readonly changesMembers: boolean;
  readonly movesLeader: boolean;
  /** Whether members move to other URLs. */
  readonly movesMembers?: boolean;
  /** Whether authentication is toggled and a user's permissions change. */
  readonly changesRights?: boolean;
  /** The number of v2 API clients. */
  readonly v2Clients?: number;
  /** Whether clients set quotas and priorities, and write under their prefixes. */
  readonly prefixQuotas?: boolean;
  /** Whether `SingleFaultDriver` runs instead of `faults`. */
  readonly newcomers?: boolean;
  /** With `newcomers`: whether `FailoverDriver` runs instead. */
  readonly failovers?: boolean;
  /** Present if every member has `--auto-join`. */
  readonly autoJoin?: {
    /** Whether faults may destroy a quorum of disks, after which only safety is checked. */
    readonly losesQuorum: boolean;
    /** The probability that a join request reaches the wrong member. */
    readonly misdirectChance: number;
  };
  /** Bytes written in bulk while a member is isolated. */
  readonly bulkBytes?: number;
  /** The mean interval between operator actions. */
  readonly operatorPaceMs: number;
  /** The duration of the fault phase, in virtual time. */
  readonly durationMs: number;
  /** Sorted by time. */
  readonly faults: readonly Fault[];
  readonly network: NetworkSettings;
  readonly member: DrawnMemberSettings;
  readonly work: WorkloadSettings;
  /** The maximum clock drift, in parts per million. */
  readonly driftPpm: number;
  readonly clientCreditBytes: number;
  readonly linkCreditBytes: number;
  /** Whether some disks cannot create checkpoints, so that their snapshots consist of rows. */
  readonly sendsRows?: boolean;
  /**
   * If positive, many clients watch the same range, and this is the gateways' buffer limit for
   * shared watches.
   */
  readonly crowdBytes?: number;
  /**
   * The number of linearizable reads in flight at which gateways start to use followers. Defaults
   * to the production value.
   */
  readonly readsAtLeader?: number;
  readonly readerStallChance: number;
  /** The endpoints that clients connect to. */
  readonly access: 'members' | 'gateways' | 'both';
}

export interface DrawOptions {
  /** The maximum duration of the fault phase. */
  readonly durationMsMax?: number;
  /** Overrides drawn values, to make a particular situation more likely. */
  readonly override?: Partial<Omit<Scenario, 'member' | 'faults'>>;
  readonly member?: Partial<DrawnMemberSettings>;
  readonly kinds?: readonly Fault['kind'][];
}

/** Makes even a short outage require a snapshot of many chunks. */
const LAGGING: Partial<DrawnMemberSettings> = {
  snapshotCount: 5,
  catchUpEntries: 5,
  flushIntervalMs: 50,
  chunkBytes: 256,
};

/** Larger chunks and segments for a state of several megabytes. */
const BULKY: Partial<DrawnMemberSettings> = {
  chunkBytes: 128 * 1024,
  segmentBytes: 1024 * 1024,
  quotaBytes: 0,
};

export const HEALTHY_NETWORK: NetworkSettings = {
  minMs: 0.1,
  meanMs: 0.3,
  lossChance: 0,
  duplicateChance: 0,
  reorderChance: 0,
  replayChance: 0,
};

export function drawScenario(seed: number, options: DrawOptions = {}): Scenario {
  const random = new Random(seed);
  const members = random.pick([1, 2, 3, 3, 3, 3, 4, 5]);
  const gateways = random.below(3);
  const isSmall = random.chance(0.5);
  const drawnKinds = FAULTS.filter(() => random.chance(0.4));
  const kinds: readonly Fault['kind'][] = options.kinds ?? drawnKinds;
  const drawn = 8_000 + random.below(22_000);
  const durationMs = Math.min(drawn, options.durationMsMax ?? drawn);
  const faultEveryMs = 300 + random.below(3_000);
  const { override } = options;
  // A separate generator, so that newer options do not change the earlier draws.
  const late = new Random(seed ^ 0x5eed_0004);
  const isBulky = late.chance(0.1);
  const scenario: Scenario = {
    seed,
    members,
    gateways,
    workers: 2 + random.below(5),
    watchers: 1 + random.below(3),
    leases: random.below(3),
    lockers: random.below(3),
    changesMembers: random.chance(0.5),
    movesLeader: random.chance(0.5),
    operatorPaceMs: random.pick([150, 500, 1_500]),
    durationMs,
    faults: drawFaults(random.fork(), kinds, durationMs, faultEveryMs),
    network: {
      minMs: random.pick([0.1, 0.1, 1, 5]),
      meanMs: random.pick([0.2, 0.2, 1, 5, 20]),
      lossChance: random.pick([0, 0, 0, 0.01, 0.1]),
      duplicateChance: random.pick([0, 0, 0.05, 0.3]),
      reorderChance: random.pick([0, 0, 0.05, 0.3]),
      replayChance: random.pick([0, 0, 0, 0.01]),
    },
    member: {
      ...drawMember(random, late),
      ...(kinds.includes('lag') && random.chance(0.7) ? LAGGING : {}),
      ...(isBulky ? BULKY : {}),
      ...options.member,
    },
    work: {
      registers: 2 + random.below(8),
      counters: 1 + random.below(2),
      thinkMs: random.pick([10, 30, 100]),
      paddingMax: random.pick([0, 10, 200]),
      compacts: random.chance(0.7),
    },
    driftPpm: random.chance(0.3) ? 100_000 : 0,
    clientCreditBytes: random.pick([500, 4_000, 256 * 1024]),
    linkCreditBytes: isSmall ? 1_000 : 256 * 1024,
    readerStallChance: random.pick([0, 0.02, 0.2]),
    access: gateways === 0 ? 'members' : random.pick(['members', 'gateways', 'both', 'both']),
    movesMembers: late.chance(0.3),
    // Single-fault scenarios would ignore the requested fault kinds.
    newcomers: late.chance(0.15) && members > 2 && options.kinds === undefined,
    bulkBytes: isBulky ? 3_000_000 : 0,
    changesRights: late.chance(0.3),
    v2Clients: late.below(3),
    sendsRows: late.chance(0.5),
    crowdBytes: gateways === 0 ? 0 : late.pick([0, 0, 2_000, 10_000, 32 * 1024 * 1024]),
    readsAtLeader: late.pick([0, 0, 2, 256]),
    prefixQuotas: new Random(seed ^ 0x5eed_0026).chance(0.3),
    failovers: new Random(seed ^ 0x5eed_0055).chance(0.6),
    ...override,
  };
  if (scenario.newcomers === true) return withoutScheduledFaults(withLightLoad(scenario));
  // A caller that chooses the faults or the settings also chooses the placement.
  return (options.kinds ?? options.member) === undefined
    ? withUpgrade(withArchive(withPlacement(scenario)))
    : scenario;
}

/** Starts some scenarios with the previous release. */
function withUpgrade(scenario: Scenario): Scenario {
  const random = new Random(scenario.seed ^ 0x5eed_0035);
  if (!random.chance(0.25)) return scenario;
  return { ...scenario, member: { ...scenario.member, autoFinalizeMs: random.pick([1, 2_000]) } };
}

/** Adds a continuous backup to some scenarios. */
function withArchive(scenario: Scenario): Scenario {
  const random = new Random(scenario.seed ^ 0x5eed_0028);
  if (!random.chance(0.25)) return scenario;
  return { ...scenario, member: { ...scenario.member, archive: drawArchiveSettings(random) } };
}

/** Adds leader priorities and slow disks to some scenarios. */
function withPlacement(scenario: Scenario): Scenario {
  const random = new Random(scenario.seed ^ 0x5eed_0019);
  if (!random.chance(0.2)) return scenario;
  return { ...scenario, member: { ...scenario.member, ...drawPlacement(random) } };
}

function drawMember(random: Random, late: Random): DrawnMemberSettings {
  return {
    tickMs: random.pick([50, 100, 100]),
    electionTicks: random.pick([5, 10, 10]),
    snapshotCount: random.pick([5, 5, 30, 10_000]),
    catchUpEntries: random.pick([0, 5, 50, 5_000]),
    flushIntervalMs: random.pick([50, 300, 1_000, 10_000]),
    flushBytes: random.pick([2_000, 1 << 20, 1 << 20]),
    overlayBytesMax: random.pick([3_000, 1 << 26, 1 << 26]),
    segmentBytes: random.pick([16, 64, 1024]) * 1024,
    compactionBatchRows: random.pick([1, 10, 1_000]),
    cacheBytesMax: random.pick([1_000, 100_000, 64 * 1024 * 1024]),
    chunkBytes: random.pick([256, 256, 4_096, 512 * 1024]),
    streamQueueBytesMax: random.pick([300, 4_000, 4 * 1024 * 1024]),
    historyRowsMax: random.pick([2, 50, 1_000]),
    fragmentBytesMax: random.pick([200, 2_000, 2 * 1024 * 1024]),
    strictReconfig: random.chance(0.4),
    maxLearners: random.pick([1, 1, 2]),
    quotaBytes: late.chance(0.15) ? 200_000 : 0,
    disk: { minMs: 0.05, meanMs: random.pick([0.2, 0.2, 1, 10]) },
  };
}

/** `FailoverDriver` has clients of its own, and its scenarios are long. */
function withLightLoad(scenario: Scenario): Scenario {
  if (scenario.failovers !== true) return scenario;
  const work = { ...scenario.work, thinkMs: 500 };
  return { ...scenario, workers: 2, watchers: 1, crowdBytes: 0, prefixQuotas: false, work };
}

/** Disables all faults except those of `SingleFaultDriver` or `FailoverDriver`. */
function withoutScheduledFaults(scenario: Scenario): Scenario {
  return {
    ...scenario,
    changesMembers: false,
    movesLeader: false,
    movesMembers: false,
    driftPpm: 0,
    bulkBytes: 0,
    // Long enough for a fault or two.
    durationMs: Math.max(
      scenario.durationMs,
      60 * scenario.member.tickMs * scenario.member.electionTicks,
    ),
    faults: [],
    network: { ...HEALTHY_NETWORK },
    member: { ...scenario.member, quotaBytes: 0, disk: { minMs: 0.05, meanMs: 0.2 } },
  };
}

export function drawFaults(
  random: Random,
  kinds: readonly Fault['kind'][],
  durationMs: number,
  everyMs: number,
): Fault[] {
  const faults: Fault[] = [];
  if (kinds.length === 0) return faults;
  for (let atMs = 0; ;) {
    atMs += 1 + random.below(2 * everyMs);
    if (atMs >= durationMs) return faults;
    faults.push({ atMs, kind: random.pick(kinds), salt: random.uint32() });
  }
}
