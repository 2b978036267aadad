/** The load that the API servers of a Kubernetes cluster put on its store. */
import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcCallError } from '@conclave/grpc-client';
import { type KeyValue, KvService, type TxnResponse } from '@conclave/wire';
import { until } from '../../../apps/e2e/src/testing/process.js';
import { messageOf } from '../../command.js';
import { Connection, type Server } from '../connection.js';
import { Load, elapsedMs, holdsWithin } from '../load.js';
import { sum } from '../results.js';
import { Watcher } from '../watcher.js';
import {
  type Cursor,
  type ObjectVersion,
  type Resource,
  type Resources,
  versionOf,
} from './resources.js';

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

export interface WorkloadObserver {
  acknowledged(resource: Resource, object: ObjectVersion): void;
  /** A comparison failed because the object has the modification revision `revision`. */
  conflicted(resource: Resource, index: number, revision: number, expected: number): void;
  received(server: number, resource: Resource, event: ObjectVersion): void;
}

const CONNECTIONS = 9;
const CLOSED_LOOP_CLIENTS = 128;
const OPEN_LOOP_CLIENTS = 1_024;
const FILL_ERRORS_MAX = 1_000;
/** A fixed rate, because a faster server would otherwise be given more pages to read. */
const PAGE_INTERVAL_MS = 100;
const COUNT_INTERVAL_MS = 2_000;
const RETRY_MS = 50;
const WATCH_TIMEOUT_MS = 60_000;
/** The watches must have every event this long after the last write. */
export const EVENTS_TIMEOUT_MS = 30_000;

export class Workload {
  readonly connections: readonly Connection[];
  /** The number of failed attempts to write, page, count and compact. */
  errors = 0;
  lastError = '';
  /** The highest acknowledged revision. */
  revision = 0;
  #lastWriteId = 0;

  constructor(
    readonly server: Server,
    readonly resources: Resources,
    readonly observer?: WorkloadObserver,
  ) {
    this.connections = Array.from({ length: CONNECTIONS }, (_, i) => this.connect(i));
  }

  /** Consecutive numbers select the members in turn. */
  connect(number: number): Connection {
    const { urls } = this.server;
    return new Connection(urls[number % urls.length]!, this.server);
  }

  get objects(): number {
    return sum(this.resources.map(({ created }) => created));
  }

  /** Creates the missing nodes and leases, and pods up to a total of `podCount`. Returns seconds. */
  async fill(podCount: number): Promise<number> {
    const [pods, nodes, leases] = this.resources;
    const total = podCount + nodes.count + leases.count - this.objects;
    const errorsMax = this.errors + FILL_ERRORS_MAX;
    const load: Load = new Load({ clients: CLOSED_LOOP_CLIENTS, total }, async () => {
      const resource = [nodes, leases].find(({ created, count }) => created < count) ?? pods;
      await this.write(resource, resource.created++, () => this.errors > errorsMax);
    });
    return (await load.checked()).seconds;
  }

  /**
   * Writes as kube-apiserver does: with a transaction that compares the modification revision, and that is
   * repeated after a conflict or an error. The object must not be busy. Rejects once `isStopped` is true.
   */
  async write(resource: Resource, index: number, isStopped: () => boolean): Promise<void> {
    resource.isBusy[index] = 1;
    try {
      for (let attempt = 1; !isStopped(); attempt++) {
        const writeId = ++this.#lastWriteId;
        const connection = this.connections[writeId % CONNECTIONS]!;
        let response: TxnResponse;
        try {
          const bytes = await connection.send(KvService.txn, resource.update(index, writeId));
          response = KvService.txn.response.decode(bytes);
        } catch (error) {
          // If a member is down, try the other connections first.
          const isDown = error instanceof GrpcCallError && error.origin === 'unsent';
          if (isDown && attempt % CONNECTIONS !== 0) continue;
          this.recordError(error);
          await sleep(RETRY_MS);
          continue;
        }
        if (this.#learn(resource, index, writeId, response)) return;
      }
      throw new Error(this.lastError);
    } finally {
      resource.isBusy[index] = 0;
    }
  }

  /** Records the object's revision from a response. Returns true if the write succeeded. */
  #learn(resource: Resource, index: number, writeId: number, txn: TxnResponse): boolean {
    const read = txn.responses[0]?.response;
    const found = read?.$case === 'responseRange' ? read.responseRange.kvs[0]?.modRevision : 0;
    const revision = txn.succeeded ? txn.header!.revision : (found ?? 0);
    if (txn.succeeded) this.observer?.acknowledged(resource, { index, revision, writeId });
    else this.observer?.conflicted(resource, index, revision, resource.revisions[index]!);
    resource.revisions[index] = revision;
    this.revision = Math.max(this.revision, revision);
    return txn.succeeded;
  }

  recordError(error: unknown): void {
    this.errors++;
    this.lastError = messageOf(error);
  }

  /** Updates objects until `work` settles. */
  async withUpdates(options: UpdateOptions, work: (updates: Updates) => Promise<unknown>) {
    const updates = new Updates(this, options, await this.connections[0]!.revision());
    this.errors = 0;
    await updates.run(work);
    return updates;
  }

  close(): void {
    for (const connection of this.connections) connection.close();
  }
}

/** One period of updates with compaction, and its statistics. */
export class Updates {
  writes!: Load;
  readonly watchers: Watcher[] = [];
  readonly pageLatenciesMs: number[] = [];
  readonly countLatenciesMs: number[] = [];
  isCompactionPaused = false;
  /** The following are set at the end. */
  endRevision = 0;
  missingEvents = 0;
  readonly #workload: Workload;
  readonly #options: UpdateOptions;
  readonly #startRevision: number;
  readonly #stopped = new AbortController();

  constructor(workload: Workload, options: UpdateOptions, startRevision: number) {
    this.#workload = workload;
    this.#options = options;
    this.#startRevision = startRevision;
  }

  async run(work: (updates: Updates) => Promise<unknown>): Promise<void> {
    const { hasReaders, compactSeconds, rate } = this.#options;
    try {
      if (hasReaders) await this.#startReaders();
      this.#startCompaction(compactSeconds * 1_000);
      const clients = rate === 0 ? CLOSED_LOOP_CLIENTS : OPEN_LOOP_CLIENTS;
      this.writes = new Load({ clients, rate }, () => this.#update());
      await work(this).finally(() => {
        this.#stopped.abort();
        void this.writes.finish();
      });
      await this.writes.done;
      if (hasReaders) await holdsWithin(EVENTS_TIMEOUT_MS, () => this.#hasAllEvents());
    } finally {
      this.#stopped.abort();
      for (const watcher of this.watchers) watcher.close();
    }
  }

  async #hasAllEvents(): Promise<boolean> {
    this.endRevision = await this.#workload.connections[0]!.revision();
    // Each revision is one write, which each API server must receive once.
    const expected = API_SERVERS * (this.endRevision - this.#startRevision);
    this.missingEvents = expected - sum(this.watchers.map(({ events }) => events));
    return this.missingEvents <= 0;
  }

  /** Writes a random object that has no write in flight. */
  async #update(): Promise<void> {
    const { mix } = this.#options;
    const [pods, nodes, leases] = this.#workload.resources;
    const choice = Math.random();
    const resource = choice < mix.pods ? pods : choice < mix.pods + mix.nodes ? nodes : leases;
    const isStopped = (): boolean => this.#stopped.signal.aborted;
    for (; ; await sleep(RETRY_MS)) {
      const index = resource.isBusy.indexOf(0, Math.floor(Math.random() * resource.count));
      if (index >= 0) return this.#workload.write(resource, index, isStopped);
    }
  }

  async #startReaders(): Promise<void> {
    const { resources, observer, connections } = this.#workload;
    for (let server = 0; server < API_SERVERS; server++) {
      for (const resource of resources) {
        const visit = (kv: KeyValue) => observer?.received(server, resource, versionOf(kv));
        const connection = this.#workload.connect(server);
        this.watchers.push(new Watcher(connection, resource.range, this.#startRevision, visit));
      }
    }
    const areCreated = (): boolean => this.watchers.every(({ isCreated }) => isCreated);
    await until('the watches are created', areCreated, WATCH_TIMEOUT_MS);
    const [connection, pods] = [connections[0]!, resources[0]];
    void this.#repeat(COUNT_INTERVAL_MS, 0, async () => {
      this.countLatenciesMs.push(await elapsedMs(() => connection.count(pods.range)));
    });
    let cursor: Cursor | null = null;
    void this.#repeat(PAGE_INTERVAL_MS, 0, async () => {
      const startMs = performance.now();
      try {
        cursor = (await pods.page(connection, PAGE_OBJECTS, cursor)).next;
        this.pageLatenciesMs.push(performance.now() - startMs);
      } catch (error) {
        // A list that outlives its revision starts again, as in Kubernetes.
        cursor = null;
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
      const needed = this.#workload.observer === undefined ? [] : this.watchers;
      const revision = Math.min(previous, ...needed.map((watcher) => watcher.revision));
      previous = this.#workload.revision;
      if (revision <= compacted || this.isCompactionPaused) return;
      compacted = revision;
      await this.#workload.connections[0]!.call(KvService.compact, { revision });
    });
  }

  async #repeat(intervalMs: number, delayMs: number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopped;
    for (let dueMs = performance.now() + delayMs; ;) {
      const waitMs = Math.max(0, dueMs - performance.now());
      await sleep(waitMs, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      dueMs = performance.now() + intervalMs;
      await work().catch((error: unknown) => this.#workload.recordError(error));
    }
  }
}
