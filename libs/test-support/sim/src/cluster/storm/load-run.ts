/** Replays the arrivals of a scenario on a new cluster, and records what its clients observe. */
import { Random, assert, assertDefined, encodeUtf8, unreachable } from '@conclave/base';
import { KvService, prefixRange } from '@conclave/wire';
import type { Host } from '../served-cluster.js';
import { RETRY_MS } from './fleet.js';
import {
  type Arrival,
  DISTURBANCE_START_MS,
  type Disturbance,
  type LoadScenario,
} from './load-scenario.js';
import { type Deadline, type StormClient, StormCluster } from './storm-cluster.js';

const LARGE_LIST_KEYS = 10;
/** Writes replace keys, so that the store stays small. */
const WRITTEN_KEYS = 100;
/** The period over which the utilization of a processor is measured. */
export const SAMPLE_MS = 500;

/** One attempt. Its times are relative to the start of the scenario. */
export interface Result {
  readonly arrival: Arrival;
  readonly startMs: number;
  readonly endMs: number;
  /** Excludes the time that a slow reader needs. */
  readonly latencyMs: number;
  readonly outcome: string;
}

export class LoadRun {
  readonly results: Result[] = [];
  /** For each `SAMPLE_MS`, the utilization of the busiest member or gateway. */
  readonly utilization: number[] = [];
  readonly hadElection: boolean;
  readonly #scenario: LoadScenario;
  readonly #cluster: StormCluster;
  readonly #clients: readonly { readonly client: StormClient; readonly readMs: number }[];
  readonly #startMs: number;
  #unfinished: number;

  constructor(scenario: LoadScenario, arrivals: readonly Arrival[]) {
    const { seed, disturbance } = scenario;
    const cluster = (this.#cluster = new StormCluster(seed, scenario.server));
    const random = new Random(seed);
    this.#scenario = scenario;
    this.#clients = Array.from({ length: scenario.hosts + 1 }, () => {
      const readMs = random.chance(scenario.slowShare) ? 1_000 + random.below(5_000) : 0;
      return { client: cluster.connect(readMs), readMs };
    });
    this.#populate();
    cluster.responseMs = scenario.responseMs;
    const { time, terms } = cluster;
    this.#startMs = time.nowMs;
    this.#unfinished = arrivals.length;
    for (const arrival of arrivals) time.after(arrival.atMs, () => this.#attempt(arrival, 1));
    if (disturbance !== null) time.after(DISTURBANCE_START_MS, () => disturb(cluster, disturbance));
    // Every attempt ends by its deadline.
    while (this.#unfinished > 0) this.#sample();
    this.hadElection = cluster.terms.some((term, i) => term !== terms[i]);
  }

  get #nowMs(): number {
    return this.#cluster.time.nowMs - this.#startMs;
  }

  #populate(): void {
    const { valueBytes, largeListBytes } = this.#scenario;
    const client = this.#cluster.connect();
    const put = (key: string, bytes: number) =>
      client.call(
        KvService.put,
        { key: encodeUtf8(key), value: new Uint8Array(bytes) },
        (outcome) => assert(outcome === 'ok', `cannot write ${key}: ${outcome}`),
      );
    put('list/0', valueBytes);
    for (let i = 0; i < LARGE_LIST_KEYS; i++) {
      put(`get/${i}`, valueBytes);
      put(`large-list/${i}`, largeListBytes / LARGE_LIST_KEYS);
    }
    this.#cluster.advance(1_000);
  }

  #sample(): void {
    const { members, gateways } = this.#cluster;
    const busyMs = ({ host: { processor } }: { host: Host }) =>
      processor.spentMs - processor.aheadMs;
    const servers = [...members, ...gateways].map((server) => [server, busyMs(server)] as const);
    this.#cluster.advance(SAMPLE_MS);
    const spentMs = servers.map(([server, beforeMs]) => busyMs(server) - beforeMs);
    this.utilization.push(Math.max(...spentMs) / SAMPLE_MS);
  }

  #attempt(arrival: Arrival, number: number): void {
    const { deadline, attempts } = this.#scenario;
    const host = assertDefined(this.#clients[arrival.host], 'the host of an arrival');
    const readMs = arrival.operation === 'large-list' ? host.readMs : 0;
    const startMs = this.#nowMs;
    this.#call(host.client, arrival, { ...deadline, ms: deadline.ms + readMs }, (outcome) => {
      const endMs = this.#nowMs;
      this.results.push({ arrival, startMs, endMs, latencyMs: endMs - startMs - readMs, outcome });
      if (outcome === 'ok' || number === attempts || arrival.host === 0) this.#unfinished--;
      else host.client.host.after(number * RETRY_MS, () => this.#attempt(arrival, number + 1));
    });
  }

  #call(
    client: StormClient,
    { operation, id }: Arrival,
    deadline: Deadline,
    done: (outcome: string) => void,
  ): void {
    if (operation === 'write') {
      const key = encodeUtf8(`write/${id % WRITTEN_KEYS}`);
      const value = new Uint8Array(this.#scenario.valueBytes);
      client.call(KvService.put, { key, value }, done, deadline);
    } else if (operation === 'get') {
      client.call(KvService.range, { key: encodeUtf8(`get/${id}`) }, done, deadline);
    } else {
      client.call(KvService.range, { ...prefixRange(`${operation}/`), limit: id }, done, deadline);
    }
  }
}

function disturb(cluster: StormCluster, disturbance: Disturbance): void {
  const { time, network, leader } = cluster;
  switch (disturbance.type) {
    case 'storm':
      // It is part of the arrivals.
      return;
    case 'leader-killed':
      return cluster.restart(leader, disturbance.ms);
    case 'leader-paused':
      leader.host.pause();
      return time.after(disturbance.ms, () => leader.host.resume());
    case 'slow-gateway-link':
    case 'slow-peer-links': {
      const startMs = time.nowMs;
      const delayMs = (): number => {
        const elapsedMs = time.nowMs - startMs;
        if (elapsedMs >= disturbance.ms) return 0;
        return Math.min(disturbance.delayMs, disturbance.isRamp ? elapsedMs / 2 : Infinity);
      };
      const isGateway = (to: Host) => cluster.gateways.some(({ host }) => host === to);
      const isMember = (from: Host) => cluster.members.some(({ host }) => host === from);
      if (disturbance.type === 'slow-peer-links') network.extraDelayMs = delayMs;
      else network.streamDelayMs = (from, to) => (isMember(from) && isGateway(to) ? delayMs() : 0);
      return;
    }
    default:
      return unreachable(disturbance);
  }
}
