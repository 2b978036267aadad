/**
 * A cluster under a checked workload. After a fault is healed, `settle` verifies that all processes
 * are healthy, that writes succeed, and that every response so far was correct.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Random } from '@conclave/base';
import { TestCluster, type ClusterOptions, type MemberSlot } from '../cluster/cluster.js';
import { LeaseKeeper, RecordedClient } from './load.js';
import { type Operation, checkLinearizable } from './porcupine.js';
import { RegisterLoad } from './register-load.js';
import { grpcPath, httpPath, sdkPath } from './register-paths.js';
import { hasChecker } from '../checkers.js';
import { CheckedWatch } from './watch.js';
import { COUNTER_PREFIX, HistoryChecker, LEASE_PREFIX } from './history-checker.js';
import { until } from '../process.js';
import { RawClient } from '../clients/raw-client.js';

const READY_MS = 40_000;
const WRITES_BACK_MS = 20_000;
const HEAD_MS = 30_000;
const LEASES_GONE_MS = 40_000;
const HASHES_MS = 20_000;
/** The pause between two requests of one client. */
const PAUSE_MS = 4;
const COMPACT_MS = 3_000;
/** The number of revisions retained before the slowest watch. */
const COMPACT_BEHIND = 500;
const ACKS_MAX = 100_000;

export interface ChaosTotals {
  readonly writes: number;
  readonly reads: number;
  readonly keepalives: number;
  readonly revision: number;
  readonly errors: ReadonlyMap<string, number>;
  /** The operations that Porcupine has checked. Empty if it is not installed. */
  readonly history: readonly Operation[];
}

export class ChaosCluster {
  readonly cluster: TestCluster;
  readonly checker: HistoryChecker;
  readonly random: Random;
  readonly watches: CheckedWatch[];
  /** Time from a fault to the first acknowledged write sent after it, by kind of fault. */
  readonly gapsMs = new Map<string, number[]>();
  /** Lines that faults add to the final report. */
  readonly notes: string[] = [];
  /** Includes the clients of removed members, because their counts are checked at the end. */
  readonly #clients: RecordedClient[];
  readonly #keepers: readonly LeaseKeeper[];
  readonly #registers: RegisterLoad;
  readonly #readers: RawClient[];
  readonly #onAck: (startMs: number, endMs: number) => void;
  readonly #pauseMs: number;
  readonly #compactor: NodeJS.Timeout;
  #acks: { readonly startMs: number; readonly endMs: number }[] = [];
  #stopped = false;

  private constructor(cluster: TestCluster, random: Random, revision: number, pauseMs: number) {
    this.#pauseMs = pauseMs;
    this.cluster = cluster;
    this.random = random;
    this.checker = new HistoryChecker(revision);
    const { members, gateways } = cluster;
    const fronts = [...gateways, ...gateways, ...members].map((p) => p.clientUrl);
    const onAck = (startMs: number, endMs: number): void => {
      if (this.#acks.length < ACKS_MAX) this.#acks.push({ startMs, endMs });
    };
    this.#onAck = onAck;
    this.watches = [...gateways, ...members].map(
      (p) => new CheckedWatch(p.name, p.clientUrl, this.checker, revision),
    );
    this.#clients = fronts.map((d) =>
      new RecordedClient(d, this.checker, random.fork(), onAck, pauseMs).start(),
    );
    this.#keepers = [...gateways, ...members.slice(0, 1)].map((p) =>
      new LeaseKeeper(p.clientUrl, this.checker, random.fork()).start(),
    );
    const urls = [...gateways, ...members].map((p) => p.clientUrl);
    const paths = hasChecker('porcupine')
      ? [...urls.map(grpcPath), sdkPath(urls), httpPath(urls), httpPath(urls.toReversed())]
      : [];
    const newValue = (): string => `r#${this.checker.tag(this.checker.begin('register'))}`;
    this.#registers = new RegisterLoad(paths, random.fork(), pauseMs, newValue);
    this.#readers = members.map((m) => new RawClient(m.clientUrl, { deadlineMs: 10_000 }));
    this.#compactor = setInterval(() => void this.compact(), COMPACT_MS);
  }

  /** Starts three members and two gateways whose peer traffic passes through proxies. */
  static async start(
    options: Partial<ClusterOptions>,
    random: Random,
    pauseMs = PAUSE_MS,
  ): Promise<ChaosCluster> {
    const size = { members: 3, gateways: 2 };
    const cluster = await TestCluster.start({
      ...size,
      ...options,
      failover: true,
      proxied: random,
    });
    const client = new RawClient(cluster.members[0]?.clientUrl as string);
    const revision = (await client.range({ key: Uint8Array.of(1) })).header?.revision ?? 1;
    client.close();
    return new ChaosCluster(cluster, random, revision, pauseMs);
  }

  /** Adds a new member to the workload. */
  join(member: MemberSlot): void {
    const { checker, random } = this;
    const url = member.clientUrl;
    this.watches.push(new CheckedWatch(member.name, url, checker, checker.head));
    this.#clients.push(
      new RecordedClient(url, checker, random.fork(), this.#onAck, this.#pauseMs).start(),
    );
    this.#readers.push(new RawClient(url, { deadlineMs: 10_000 }));
  }

  /** Removes a member from the workload after its process has exited. */
  async leave(member: MemberSlot): Promise<void> {
    const url = member.clientUrl;
    const watch = this.watches.findIndex((w) => w.name === member.name);
    this.watches.splice(watch, 1)[0]?.close();
    const reader = this.#readers.findIndex((r) => url.endsWith(r.endpoint));
    this.#readers.splice(reader, 1)[0]?.close();
    await Promise.all(this.#clients.filter((c) => c.endpoint === url).map((c) => c.stop()));
  }

  /** Compacts up to `behind` revisions before the slowest watch. */
  async compact(behind = COMPACT_BEHIND): Promise<void> {
    const revision = Math.min(...this.watches.map((w) => w.revision)) - behind;
    if (revision < 10) return;
    const front = new RawClient(this.random.pick(this.cluster.gateways).clientUrl);
    await front.compact({ revision }).catch(() => undefined);
    front.close();
  }

  /** Discards earlier acknowledgements and returns the current time. */
  mark(): number {
    this.#acks = [];
    return performance.now();
  }

  /** Waits for the acknowledgement of a write sent after `sinceMs`, and returns the delay. */
  async waitForWrites(sinceMs: number, kind: string): Promise<number> {
    const first = (): number =>
      Math.min(...this.#acks.filter((a) => a.startMs > sinceMs).map((a) => a.endMs));
    await until('writes succeed again', () => Number.isFinite(first()), WRITES_BACK_MS);
    const gapMs = first() - sinceMs;
    const list = this.gapsMs.get(kind) ?? [];
    list.push(gapMs);
    this.gapsMs.set(kind, list);
    return gapMs;
  }

  /** Latencies of the writes acknowledged since `mark`. */
  get ackTimesMs(): number[] {
    return this.#acks.map((a) => a.endMs - a.startMs);
  }

  /** Waits until all processes are healthy. */
  ready(): Promise<void> {
    return this.cluster.ready(READY_MS);
  }

  /** Waits for recovery from a healed fault, and throws if a check fails. */
  async settle(): Promise<void> {
    await this.ready();
    await this.waitForWrites(this.mark(), 'settle');
    await this.#checkHistory(false);
  }

  async #checkHistory(complete: boolean): Promise<void> {
    const reader = this.random.pick(this.#readers);
    const response = await retried(() => reader.range({ key: Uint8Array.of(1) }));
    const revision = response.header?.revision ?? 0;
    await until(
      'the watches reach revision',
      () => this.watches.every((w) => w.failure !== null || w.revision >= revision),
      HEAD_MS,
    ).catch((error: Error) => {
      const at = this.watches.map((w) => `${w.name} ${w.revision}`).join(', ');
      throw new Error(`${error.message} ${revision}: ${at}`);
    });
    this.checker.settle(complete);
    const faults = this.watches.flatMap((w) =>
      w.failure === null ? [] : [`${w.name}: ${w.failure}`],
    );
    faults.push(...this.checker.violations);
    if (faults.length > 0) throw new Error(`the history check failed:\n${faults.join('\n')}`);
    await this.#checkHashes(revision);
  }

  /**
   * A hash covers only the retained history. Like etcd, compare hashes only when all members have
   * the same compaction revision.
   */
  async #checkHashes(revision: number): Promise<void> {
    const endMs = performance.now() + HASHES_MS;
    for (;;) {
      const answers = await Promise.all(
        this.#readers.map((reader) => retried(() => reader.hashKv(revision))),
      );
      const compacted = new Set(answers.map((a) => a.compactRevision));
      const hashes = answers.map((a) => a.hash >>> 0);
      if (compacted.size === 1) {
        if (new Set(hashes).size === 1) return;
        throw new Error(
          `members hash ${hashes.join(', ')} at ${revision}, compacted ${[...compacted].join()}`,
        );
      }
      if (performance.now() > endMs) {
        throw new Error(`members stay compacted at ${[...compacted].join(', ')}`);
      }
      await pause(100);
    }
  }

  /** Stops the workload and checks the complete history. */
  async finish(): Promise<ChaosTotals> {
    await this.ready();
    await until('a swap over each protocol', () => this.#registers.untested.size === 0);
    clearInterval(this.#compactor);
    await this.#stopLoad();
    await until(
      'abandoned leases expire',
      () => this.checker.alive(LEASE_PREFIX).length === 0,
      LEASES_GONE_MS,
    ).catch((error: Error) => {
      throw new Error(`${error.message}: ${this.checker.alive(LEASE_PREFIX).join(', ')}`);
    });
    await this.#checkHistory(true);
    this.#checkCounters();
    const { history } = this.#registers;
    if (history.length > 0) checkLinearizable(history);
    const errors = new Map<string, number>();
    for (const client of this.#clients) {
      for (const [text, n] of client.errors) errors.set(text, (errors.get(text) ?? 0) + n);
    }
    const { writes, reads, renewals, head } = this.checker;
    return { writes, reads, keepalives: renewals, revision: head, errors, history };
  }

  #checkCounters(): void {
    const value = this.checker
      .alive(COUNTER_PREFIX)
      .reduce((sum, key) => sum + this.checker.counter(key), 0);
    const acknowledged = this.#clients.reduce((sum, c) => sum + c.incremented, 0);
    const unknown = this.#clients.reduce((sum, c) => sum + c.unknownIncrements, 0);
    if (value < acknowledged || value > acknowledged + unknown) {
      throw new Error(`counters show ${value}: ${acknowledged} acknowledged, ${unknown} unknown`);
    }
  }

  async #stopLoad(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    const loads = [...this.#clients, ...this.#keepers, this.#registers];
    await Promise.all(loads.map((load) => load.stop()));
  }

  async stop(): Promise<void> {
    clearInterval(this.#compactor);
    await this.#stopLoad();
    for (const watch of this.watches) watch.close();
    for (const reader of this.#readers) reader.close();
    await this.cluster.stop();
  }
}

/** Retries a read, which can fail during an election. */
async function retried<T>(ask: () => Promise<T>, times = 80): Promise<T> {
  for (let i = 1; ; i++) {
    try {
      return await ask();
    } catch (error) {
      if (i === times) throw error;
      await pause(250);
    }
  }
}
