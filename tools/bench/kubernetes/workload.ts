/** The load that the API servers of a Kubernetes cluster put on its store. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../histogram.cjs';
import { Channel } from './channel.js';
import { elapsedMs, messageOf, waitUntil } from './polling.js';
import {
  type ObjectVersion,
  type Page,
  compact,
  count,
  currentRevision,
  readPage,
} from './requests.js';
import { type ClusterSize, type Resource, type Resources, newResources } from './resources.js';
import { Watcher } from './watcher.js';
import { type WriteContext, type WriteObserver, type WriteSource, Writer } from './writer.js';

export const API_SERVERS = 3;
export const PAGE_OBJECTS = 500;

/** The fractions of the updates that change pods and nodes. The others renew node leases. */
export interface UpdateMix {
  readonly pods: number;
  readonly nodes: number;
}
export const POD_HEAVY: UpdateMix = { pods: 0.5, nodes: 0.02 };
export const LEASE_HEAVY: UpdateMix = { pods: 1 / 11, nodes: 0 };

export interface UpdateOptions {
  /** Updates per second, or 0 for a closed loop. */
  readonly rate: number;
  readonly mix: UpdateMix;
  readonly compactSeconds: number;
  /** Whether the API servers also watch, page and count. */
  readonly hasReaders: boolean;
}

export interface WorkloadObserver extends WriteObserver {
  received(server: number, resource: Resource, event: ObjectVersion): void;
}

const CONNECTIONS = 9;
const CLOSED_LOOP_CLIENTS = 128;
const OPEN_LOOP_CLIENTS = 1_024;
const FILL_ERRORS_MAX = 1_000;
const PAGE_PAUSE_MS = 50;
const COUNT_PAUSE_MS = 2_000;
const PROGRESS_TIMEOUT_MS = 60_000;
const EVENTS_TIMEOUT_MS = 30_000;

export class Workload implements WriteContext {
  readonly resources: Resources;
  readonly channels: readonly Channel[];
  observer: WorkloadObserver | null = null;
  lastWriteId = 0;

  constructor(
    readonly ports: readonly number[],
    size: ClusterSize,
  ) {
    this.resources = newResources(size);
    this.channels = Array.from({ length: CONNECTIONS }, (_, i) => {
      return new Channel(ports[i % ports.length]!);
    });
  }

  get objects(): number {
    return this.resources.reduce((sum, { created }) => sum + created, 0);
  }

  /** Creates the missing nodes and leases, and pods up to a total of `podCount`. Returns milliseconds. */
  async fill(podCount: number): Promise<number> {
    const [pods, nodes, leases] = this.resources;
    await Promise.all(this.channels.map((channel) => channel.ready()));
    const startMs = performance.now();
    const writer = new Writer(this.channels, CLOSED_LOOP_CLIENTS, this, (target) => {
      if (nodes.created < nodes.count) target.resource = nodes;
      else if (leases.created < leases.count) target.resource = leases;
      else if (pods.created < podCount) target.resource = pods;
      else return false;
      target.index = target.resource.created++;
      target.dueMs = performance.now();
      return true;
    });
    writer.pump();
    while (!writer.isIdle) {
      const before = writer.revision;
      const hasProgress = (): boolean =>
        writer.isIdle || writer.revision > before || writer.errors > FILL_ERRORS_MAX;
      if (!(await waitUntil(hasProgress, PROGRESS_TIMEOUT_MS)) || writer.errors > FILL_ERRORS_MAX) {
        writer.stop();
        throw new Error(`creating objects failed: ${writer.lastError || 'timeout'}`);
      }
    }
    return performance.now() - startMs;
  }

  /** Updates objects until `work` settles. */
  async withUpdates(
    options: UpdateOptions,
    work: (updates: Updates) => Promise<unknown>,
  ): Promise<Updates> {
    await Promise.all(this.channels.map((channel) => channel.ready()));
    const updates = new Updates(this, options, await currentRevision(this.channels[0]!));
    try {
      await updates.start();
      await work(updates);
      await updates.drain();
    } finally {
      updates.close();
    }
    return updates;
  }

  close(): void {
    for (const channel of this.channels) channel.close();
  }
}

/** One period of updates with compaction, and its statistics. */
export class Updates {
  readonly writer: Writer;
  readonly watchers: Watcher[] = [];
  readonly pageLatencies = new Histogram();
  readonly countLatencies = new Histogram();
  isCompactionPaused = false;
  /** Failed pages, counts and compactions. */
  backgroundErrors = 0;
  lastBackgroundError = '';
  /** The following are set by `drain`. */
  perSecond = 0;
  endRevision = 0;
  missingEvents = 0;
  readonly #workload: Workload;
  readonly #options: UpdateOptions;
  readonly #startRevision: number;
  readonly #stopped = new AbortController();
  #startMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(workload: Workload, options: UpdateOptions, startRevision: number) {
    this.#workload = workload;
    this.#options = options;
    this.#startRevision = startRevision;
    const clients = options.rate === 0 ? CLOSED_LOOP_CLIENTS : OPEN_LOOP_CLIENTS;
    this.writer = new Writer(workload.channels, clients, workload, this.#newSource());
  }

  async start(): Promise<void> {
    const { hasReaders, compactSeconds, rate } = this.#options;
    if (hasReaders) await this.#startReaders();
    this.#startCompaction(compactSeconds * 1_000);
    this.#startMs = performance.now();
    this.#timer = setInterval(() => this.writer.pump(), rate === 0 ? PAGE_PAUSE_MS : 1);
    this.writer.pump();
  }

  /** Stops writing, and waits for the outstanding responses and events. */
  async drain(): Promise<void> {
    this.#stopped.abort();
    this.writer.stop();
    if (!(await waitUntil(() => this.writer.isIdle, PROGRESS_TIMEOUT_MS, 1))) {
      throw new Error(`a write received no response within ${PROGRESS_TIMEOUT_MS} ms`);
    }
    this.perSecond = (1_000 * this.writer.latencies.count) / (performance.now() - this.#startMs);
    if (this.watchers.length === 0) return;
    await waitUntil(async () => {
      this.endRevision = await currentRevision(this.#workload.channels[0]!);
      // Each revision is one write, which each API server must receive once.
      const expected = API_SERVERS * (this.endRevision - this.#startRevision);
      this.missingEvents = this.watchers.reduce((left, { events }) => left - events, expected);
      return this.missingEvents <= 0;
    }, EVENTS_TIMEOUT_MS);
  }

  close(): void {
    this.#stopped.abort();
    this.writer.stop();
    clearInterval(this.#timer);
    for (const watcher of this.watchers) watcher.close();
  }

  #newSource(): WriteSource {
    const { rate, mix } = this.#options;
    const [pods, nodes, leases] = this.#workload.resources;
    let started = 0;
    return (target) => {
      const nowMs = performance.now();
      target.dueMs = rate === 0 ? nowMs : this.#startMs + (1_000 * started) / rate;
      if (target.dueMs > nowMs) return false;
      const choice = Math.random();
      const resource = choice < mix.pods ? pods : choice < mix.pods + mix.nodes ? nodes : leases;
      const first = Math.floor(Math.random() * resource.created);
      for (let i = 0; i < resource.created; i++) {
        target.index = (first + i) % resource.created;
        if (resource.isBusy[target.index] === 1) continue;
        target.resource = resource;
        started++;
        return true;
      }
      return false;
    };
  }

  async #startReaders(): Promise<void> {
    const { ports, resources, observer, channels } = this.#workload;
    for (let server = 0; server < API_SERVERS; server++) {
      for (const resource of resources) {
        const visit = observer && observer.received.bind(observer, server, resource);
        const port = ports[server % ports.length]!;
        this.watchers.push(new Watcher(port, resource, this.#startRevision, visit));
      }
    }
    if (
      !(await waitUntil(() => this.watchers.every((one) => one.isCreated), PROGRESS_TIMEOUT_MS))
    ) {
      throw new Error(`a watch was not created within ${PROGRESS_TIMEOUT_MS} ms`);
    }
    const [channel, pods] = [channels[0]!, resources[0]];
    void this.#repeat(COUNT_PAUSE_MS, 0, async () => {
      this.countLatencies.record(await elapsedMs(() => count(channel, pods)));
    });
    let last: Page | null = null;
    void this.#repeat(PAGE_PAUSE_MS, 0, async () => {
      const from = last?.next ?? pods.prefix;
      const request = { from, limit: PAGE_OBJECTS, revision: last?.next ? last.revision : 0 };
      const startMs = performance.now();
      last = null;
      try {
        last = await readPage(channel, pods, request);
        this.pageLatencies.record(performance.now() - startMs);
      } catch (error) {
        // A list that outlives its revision starts again, as in Kubernetes.
        if (!messageOf(error).includes('compacted')) throw error;
      }
    });
  }

  /** Each compaction deletes the history that is older than one interval. */
  #startCompaction(intervalMs: number): void {
    let compacted = 0;
    let previous = this.#startRevision;
    void this.#repeat(intervalMs, intervalMs, async () => {
      // An observer must receive every event, also from a member that was down for a while.
      const needed = this.#workload.observer === null ? [] : this.watchers;
      const revision = Math.min(previous, ...needed.map((watcher) => watcher.revision));
      previous = this.writer.revision;
      if (revision <= compacted || this.isCompactionPaused) return;
      compacted = revision;
      await compact(this.#workload.channels[0]!, revision);
    });
  }

  async #repeat(pauseMs: number, delayMs: number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopped;
    for (let ms = delayMs; ; ms = pauseMs) {
      await sleep(ms, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      await work().catch((error: unknown) => {
        this.backgroundErrors++;
        this.lastBackgroundError = messageOf(error);
      });
    }
  }
}
