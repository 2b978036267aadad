/**
 * Three targets that receive the same requests: a member, a gateway in front of another member, and
 * etcd. Each has its own store, so equal responses must lead to equal hashes.
 */
import { readFileSync } from 'node:fs';
import { encodeUtf8 } from '@conclave/base';
import { TestCluster } from '../cluster/cluster.js';
import { RawCallError, RawClient } from '../clients/raw-client.js';
import { ReferenceEtcd, STOCK_LIMITS } from './reference-etcd.js';
import { until } from '../process.js';
import { PEER_ETCD } from './releases.js';

export interface Target {
  readonly name: 'member' | 'gateway' | 'etcd';
  /** Connected to the target's client endpoint. */
  readonly client: RawClient;
  /** Connected directly to the member, even if the target is a gateway. */
  readonly store: RawClient;
  readonly pids: readonly number[];
  /** Returns the output of the target's processes, for failure messages. */
  output(): string;
  /** Reports whether all processes of the target are running. */
  alive(): boolean;
}

/** A response without IDs and terms, or an error code and message. */
export type Outcome =
  | { readonly ok: unknown }
  | { readonly code: number; readonly text: string | RegExp };

export class DifferentialTargets {
  readonly all: readonly Target[];
  readonly ours: readonly Target[];
  /** One target for each release that `start` was given. */
  readonly etcds: readonly Target[];
  readonly etcd: Target;
  readonly #stop: (() => Promise<void>)[];
  #bases = new Map<Target, number>();

  private constructor(all: readonly Target[], stop: (() => Promise<void>)[]) {
    this.all = all;
    this.ours = all.filter((w) => w.name !== 'etcd');
    this.etcds = all.filter((w) => w.name === 'etcd');
    this.etcd = this.etcds[0] as Target;
    this.#stop = stop;
  }

  static async start(
    flags: readonly string[] = [],
    releases = [PEER_ETCD],
  ): Promise<DifferentialTargets> {
    const starting = [
      TestCluster.start({ members: 1, flags }),
      TestCluster.start({ members: 1, gateways: 1, flags }),
      ...releases.map((release) => ReferenceEtcd.start([...STOCK_LIMITS, ...flags], release)),
    ] as const;
    const started = await Promise.allSettled(starting);
    const failed = started.find((one) => one.status === 'rejected');
    if (failed !== undefined) {
      // Stop the targets that did start.
      for (const one of started) if (one.status === 'fulfilled') await one.value.stop();
      throw failed.reason;
    }
    const [direct, fronted, ...references] = await Promise.all(starting);
    const targets = [
      conclaveTarget('member', direct),
      conclaveTarget('gateway', fronted),
      ...references.map((reference) => ({
        name: 'etcd' as const,
        client: reference.client,
        store: reference.client,
        pids: [reference.process.pid],
        output: () => reference.process.output,
        alive: () => reference.process.exit === null,
      })),
    ];
    const stop = [direct, fronted, ...references].map((one) => () => one.stop());
    const made = new DifferentialTargets(targets, stop);
    for (const target of made.all) {
      await target.client.put({ key: encodeUtf8('warm'), value: encodeUtf8('up') });
    }

    for (const target of made.ours) made.#bases.set(target, residentBytes(target));
    return made;
  }

  /** Fails unless every target is running and accepts a write from a new client. */
  async expectHealthy(key: string): Promise<void> {
    for (const target of this.all) {
      if (!target.alive())
        throw new Error(`${target.name} ended: ${target.output().slice(-2_000)}`);
      const other = new RawClient(target.client.endpoint);
      try {
        await other.put({ key: encodeUtf8(key), value: encodeUtf8('still here') });
      } finally {
        other.close();
      }
    }
  }

  /** Returns the latest revision and HashKV of each store. */
  async hashes(): Promise<string[]> {
    const answers = await Promise.all(this.all.map((target) => target.store.hashKv()));
    return answers.map((a) => `${a.header?.revision}:${a.hash >>> 0}`);
  }

  /** Waits until each Conclave target uses less than `extraBytes` more memory than at the start. */
  async waitForMemoryRelease(extraBytes: number, timeoutMs = 15_000): Promise<void> {
    for (const target of this.ours) {
      const bound = (this.#bases.get(target) ?? 0) + extraBytes;
      let now = 0;
      await until(
        `memory of the ${target.name} below ${bound >> 20} MiB`,
        () => (now = residentBytes(target)) < bound,
        timeoutMs,
      ).catch((error: Error) => {
        throw new Error(`${error.message}; it is ${now >> 20} MiB`);
      });
    }
  }

  async stop(): Promise<void> {
    for (const target of this.all) target.client.close();
    for (const target of this.all) target.store.close();
    await Promise.all(this.#stop.map((stop) => stop()));
  }
}

function conclaveTarget(name: 'member' | 'gateway', cluster: TestCluster): Target {
  const processes = [...cluster.members, ...cluster.gateways];
  const member = cluster.members[0] as { clientUrl: string };
  const front = name === 'member' ? member : (cluster.gateways[0] as { clientUrl: string });
  const store = new RawClient(member.clientUrl, { deadlineMs: 30_000 });
  return {
    name,
    client: name === 'member' ? store : new RawClient(front.clientUrl, { deadlineMs: 30_000 }),
    store,
    pids: processes.map((p) => p.process.pid),
    output: () => processes.map((p) => p.process.output.slice(-4_000)).join('\n'),
    alive: () => processes.every((p) => p.process.exit === null),
  };
}

/** Returns the total resident memory of a target's processes. */
export function residentBytes(target: Target): number {
  return target.pids.reduce((sum, pid) => sum + residentOf(pid), 0);
}

export function residentOf(pid: number): number {
  const found = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(found?.[1] ?? 0) * 1024;
}

/** Awaits a call and normalizes its outcome for comparison. */
export async function outcomeOf(call: Promise<unknown>): Promise<Outcome> {
  try {
    return { ok: plain(await call) };
  } catch (error) {
    if (error instanceof RawCallError) return { code: error.code, text: error.text };
    throw error;
  }
}

/**
 * Converts a response to plain data: bytes become Latin-1 text, 64-bit IDs become decimal text,
 * headers become their revision, and default values are omitted.
 */
export function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return value === 0n ? undefined : String(value);
  if (value === null || value === false || value === 0 || value === '') return undefined;
  if (value instanceof Uint8Array) {
    if (value.length === 0) return undefined;
    const text = Buffer.from(value).toString('latin1');
    return text.length <= 100 ? text : `${text.length} bytes`;
  }
  if (Array.isArray(value)) {
    return value.length === 0 ? undefined : value.map((one) => plain(one) ?? {});
  }
  if (typeof value !== 'object' || value === undefined) return value;
  const out: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value)) {
    const shown =
      name === 'header' ? (field as { revision?: number } | null)?.revision : plain(field);
    if (shown !== undefined && shown !== 0) out[name] = shown;
  }
  return out;
}
