/**
 * Generates a load and its disturbance from a seed. The arrivals are fixed in advance, so that
 * several runs can replay them. A scenario has up to four phases:
 *
 *     warm-up -> disturbance -> calm (below half the capacity) -> full load with bursts
 *
 * Without a disturbance, it has only the last one.
 */
import { Random } from '@conclave/base';
import { EXPONENTIAL } from '../network/network.js';
import { COST_MS, type Deadline, type ServerType } from './storm-cluster.js';

/** The largest shares of the capacity in the calm phase and at full load. */
const CALM_LOAD_MAX = 0.45;
const LOAD_MAX = 0.8;
export const DISTURBANCE_START_MS = 3_000;
/** A server must behave like a fresh one this long after a disturbance. */
export const RECOVERY_MS = 10_000;
/** The duration of that check. */
export const RECOVERED_MS = 4_000;
/** The calm phase continues for this long, so that the checked requests do not meet the full load. */
const SETTLING_MS = 1_000;
const FULL_LOAD_MS = 10_000;
const BURST_INTERVAL_MS = 4_000;
const BYSTANDER_INTERVAL_MS = 250;
const MEMBERS = 3;

const OPERATIONS = ['write', 'get', 'list', 'large-list'] as const;
export type Operation = (typeof OPERATIONS)[number];

export type Disturbance = { readonly ms: number } & (
  | { readonly type: 'storm'; readonly multiple: number }
  | { readonly type: 'leader-killed' | 'leader-paused' }
  | {
      readonly type: 'slow-gateway-link' | 'slow-peer-links';
      readonly delayMs: number;
      readonly isRamp: boolean;
    }
);

export interface LoadScenario {
  readonly seed: number;
  readonly server: ServerType;
  /** The gateway's work for each response. */
  readonly responseMs: number;
  /** Each request picks one of these. */
  readonly mix: readonly Operation[];
  /** The share of gets that read one of a few keys, which a gateway caches. */
  readonly hotShare: number;
  readonly valueBytes: number;
  readonly largeListBytes: number;
  /** The number of client hosts, without the bystander. */
  readonly hosts: number;
  /** The share of hosts that take 1 to 6 s to read a large list. */
  readonly slowShare: number;
  /** The mean rate as a share of the capacity, including the bystander and the bursts. */
  readonly load: number;
  /** The number of requests that a host sends together. */
  readonly batch: number;
  /** The work in one burst. */
  readonly burstMs: number;
  readonly deadline: Deadline;
  readonly attempts: number;
  readonly disturbance: Disturbance | null;
}

export interface Arrival {
  readonly atMs: number;
  /** Host 0 is the bystander, which sends four small requests per second and does not retry. */
  readonly host: number;
  readonly operation: Operation;
  /** Selects the key, and keeps a gateway from combining lists. */
  readonly id: number;
}

export function drawLoadScenario(seed: number): LoadScenario {
  const random = new Random(seed);
  const server = random.pick<ServerType>(['member', 'follower', 'gateway', 'gateway']);
  const others = random.chance(0.5) ? [] : Array.from({ length: 4 }, () => random.pick(OPERATIONS));
  return {
    seed,
    server,
    responseMs: server === 'gateway' ? random.pick([1, 1, 4, 12]) : 0,
    mix: [random.pick(OPERATIONS), ...others],
    hotShare: random.pick([0, 0.7, 0.9]),
    valueBytes: random.pick([10, 200, 2_000]),
    largeListBytes: random.pick([70_000, 200_000, 500_000]),
    hosts: random.pick([1, 5, 5, 20, 100]),
    slowShare: random.pick([0, 0.3, 1]),
    load: random.pick([0.08, 0.15, 0.3, CALM_LOAD_MAX, 0.6, LOAD_MAX]),
    batch: random.pick([1, 1, 3, 10]),
    burstMs: random.pick([0, 0, 200, 1_000]),
    deadline: {
      ms: random.pick([500, 800, 2_000, 2_000, 4_000, 7_000]),
      isSent: random.chance(0.7),
    },
    attempts: random.pick([1, 3]),
    disturbance: random.chance(0.8) ? drawDisturbance(random, server) : null,
  };
}

function drawDisturbance(random: Random, server: ServerType): Disturbance {
  const ms = random.pick([3_000, 5_000, 8_000]);
  const link = { ms, delayMs: random.pick([300, 1_200, 2_500]), isRamp: random.chance(0.5) };
  if (server === 'gateway' && random.chance(0.4)) return { type: 'slow-gateway-link', ...link };
  if (random.chance(0.45)) return { type: 'storm', ms, multiple: random.pick([2, 3, 4]) };
  if (random.chance(0.4)) return { type: 'slow-peer-links', ...link };
  return { type: random.pick(['leader-killed', 'leader-paused'] as const), ms };
}

/** The work of the busiest process for a mean request, if `readers` members share the reads. */
function requestMs({ mix, responseMs }: LoadScenario, readers: number): number {
  const memberMs = (operation: Operation): number =>
    operation === 'write' ? COST_MS.entry : COST_MS[operation === 'get' ? 'get' : 'list'] / readers;
  const meanMs = mix.reduce((sum, operation) => sum + memberMs(operation), 0) / mix.length;
  return COST_MS.arrival + Math.max(responseMs, meanMs);
}

/** Returns the arrivals in the order of their times. */
export function drawArrivals(scenario: LoadScenario): Arrival[] {
  const { server, disturbance, batch, burstMs } = scenario;
  const random = new Random(scenario.seed).fork();
  const arrivals: Arrival[] = [];
  const add = (atMs: number, host: number, operation: Operation): void => {
    const isHot = operation === 'get' && random.chance(scenario.hotShare);
    arrivals.push({ atMs, host, operation, id: isHot ? random.below(7) : 100 + arrivals.length });
  };
  const send = (atMs: number, count: number): void => {
    const host = 1 + random.below(scenario.hosts);
    for (let i = 0; i < count; i++) add(atMs, host, random.pick(scenario.mix));
  };
  let endMs = 0;
  /** Appends a phase with Poisson arrivals. */
  const phase = (ms: number, perMs: number): void => {
    const gapMs = (): number => (random.pick(EXPONENTIAL) * batch) / perMs;
    for (let atMs = gapMs(); atMs < ms; atMs += gapMs()) send(endMs + atMs, batch);
    endMs += ms;
  };
  // A load assumes that one member serves all reads, and a storm that a gateway spreads them.
  const workMs = requestMs(scenario, 1);
  const stormWorkMs = requestMs(scenario, server === 'gateway' ? MEMBERS : 1);
  const load = scenario.load - Math.max(COST_MS.list, scenario.responseMs) / BYSTANDER_INTERVAL_MS;
  if (disturbance !== null) {
    const calmLoad = load - Math.max(0, scenario.load - CALM_LOAD_MAX);
    const isStorm = disturbance.type === 'storm';
    phase(DISTURBANCE_START_MS, load / workMs);
    phase(disturbance.ms, isStorm ? disturbance.multiple / stormWorkMs : load / workMs);
    phase(RECOVERY_MS + RECOVERED_MS + SETTLING_MS, calmLoad / workMs);
  }
  const burstLoad = Math.min(burstMs / BURST_INTERVAL_MS, load / 2);
  for (let atMs = BURST_INTERVAL_MS / 2; atMs < FULL_LOAD_MS; atMs += BURST_INTERVAL_MS)
    send(endMs + atMs, Math.floor((burstLoad * BURST_INTERVAL_MS) / workMs));
  phase(FULL_LOAD_MS, (load - burstLoad) / workMs);
  for (let atMs = 0; atMs < endMs; atMs += BYSTANDER_INTERVAL_MS)
    add(atMs, 0, random.pick(['write', 'get', 'list'] as const));
  return arrivals.toSorted((a, b) => a.atMs - b.atMs);
}
