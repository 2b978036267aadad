/**
 * The loads that compete with the well-behaved client. As a program, this file prepares the load in its
 * arguments and sends an empty message. When it receives a message, it runs the load and sends the figures.
 */
import { once } from 'node:events';
import * as os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService, LeaseService, PutRequest, QuotaService } from '@conclave/wire';
import {
  Connection,
  type Credentials,
  download,
  prefixRange,
  withConnections,
} from '../connection.js';
import { KeySpace, fill } from '../key-load.js';
import { Load, type Send, elapsedMs, holdsWithin } from '../load.js';
import type { Figures } from '../results.js';
import { Watcher } from '../watcher.js';

/** The well-behaved client is already writing for this long when a disturbance begins. */
export const LEAD_IN_MS = 1_000;

export interface AggressorOptions extends Credentials {
  /** The one URL that the aggressor uses. */
  readonly urls: readonly [string];
  /** The duration of a continuous load. */
  readonly seconds: number;
  /** Multiplies the number of keys, revisions and leases. */
  readonly scale: number;
}

/** Writes the data that the load needs, and returns the function that runs the load. */
type Aggressor = (options: AggressorOptions) => Promise<() => Promise<Figures>>;

export const AGGRESSORS = {
  flood,
  fullPrefix,
  listers,
  watcher,
  largeDelete: (options) => largeDelete(options, 0n),
  largeRevoke: (options) => largeDelete(options, 1n),
  expiry,
} satisfies Record<string, Aggressor>;

const PREFIX = '/aggressor/';
const LOCK_PREFIX = '/lock/';
const FLOOD = { connections: 10, clients: 2_000, keys: 100_000, valueBytes: 1_024 };
const LIST = { clients: 100, keys: 10_000, valueBytes: 4_096 };
const HISTORY = { revisions: 500_000, keys: 10_000, valueBytes: 64 };
const DELETE = { keys: 600_000, keysPerTxn: 100, tailMs: 2_000 };
const EXPIRY = { leases: 40_000, lockTtlSeconds: 3, timeoutMs: 45_000, pollMs: 50 };
const QUOTA_BYTES = 2 ** 20;
const FILL_CLIENTS = 500;
const NICENESS = 10;

const connect = (options: AggressorOptions) => new Connection(options.urls[0], options);
const keysOf = (count: number, valueBytes: number, prefix = PREFIX): KeySpace =>
  new KeySpace(Math.ceil(count), valueBytes, prefix, 7);

async function flood(options: AggressorOptions) {
  const keys = keysOf(FLOOD.keys, FLOOD.valueBytes);
  return () =>
    withConnections(options, FLOOD.connections, (at) =>
      closedLoop(FLOOD.clients, options, (client, i) => keys.put(at(client), i % keys.count)),
    );
}

/** The flood keeps creating keys in a prefix whose quota it exhausts at once. */
async function fullPrefix(options: AggressorOptions) {
  const quota = { prefix: Buffer.from(PREFIX), maxBytes: QUOTA_BYTES };
  await connect(options).call(QuotaService.set, quota);
  return flood(options);
}

async function listers(options: AggressorOptions) {
  const keys = keysOf(LIST.keys * options.scale, LIST.valueBytes);
  await keys.fill(options);
  let bytes = 0;
  const list = () => download(options, KvService.range, keys.range, (n) => (bytes += n));
  return async () => {
    const figures = await closedLoop(LIST.clients, options, list);
    return { ...figures, mbPerSecond: bytes / 1e6 / options.seconds };
  };
}

/** Watches from the first revision, and starts again whenever the watch has caught up. */
async function watcher(options: AggressorOptions) {
  const keys = keysOf(HISTORY.keys, HISTORY.valueBytes);
  const revisions = HISTORY.revisions * options.scale;
  await fill(options, revisions, (to, i) => keys.put(to, i % keys.count), FILL_CLIENTS);
  return async () => {
    const endMs = performance.now() + options.seconds * 1_000;
    let events = 0;
    while (performance.now() < endMs) {
      const watch = new Watcher(connect(options), keys.range, 0);
      await holdsWithin(endMs - performance.now(), () => watch.events >= revisions);
      watch.close();
      events += watch.events;
    }
    return { perSecond: events / options.seconds };
  };
}

/**
 * Deletes the keys by range, or by revoking `lease` unless that is 0. One of the keys is watched, so
 * that the server must also produce events.
 */
async function largeDelete(options: AggressorOptions, lease: bigint) {
  const connection = connect(options);
  if (lease !== 0n) await connection.call(LeaseService.leaseGrant, { ID: lease, TTL: 3_600 });
  const { keysPerTxn } = DELETE;
  const txns = Math.ceil((DELETE.keys * options.scale) / keysPerTxn);
  const keys = keysOf(txns * keysPerTxn, 1);
  const putMany = (to: Connection, txn: number): Promise<unknown> => {
    const success = Array.from({ length: keysPerTxn }, (_, i) => {
      const key = Buffer.from(keys.key(txn * keysPerTxn + i));
      const requestPut = PutRequest.create({ key, value: keys.value(), lease });
      return { request: { $case: 'requestPut', requestPut } } as const;
    });
    return to.send(KvService.txn, { success });
  };
  await fill(options, txns, putMany, FILL_CLIENTS / 50);
  const watch = new Watcher(connect(options), keysOf(1, 0).range, 0);
  await holdsWithin(Infinity, () => watch.events > 0);
  return async () => {
    const startMs = performance.now();
    const response = await (
      lease === 0n
        ? connection.send(KvService.deleteRange, keys.range)
        : connection.send(LeaseService.leaseRevoke, { ID: lease })
    ).catch(() => null);
    const seconds = (performance.now() - startMs) / 1_000;
    // The deletion is written to disk after the response.
    await sleep(DELETE.tailMs);
    return {
      seconds,
      rejected: Number(response === null || (await connection.count(keys.range)) > 0),
    };
  };
}

/** TTLs are whole seconds, so the deadlines are spread over the second before the lock's. */
async function expiry(options: AggressorOptions) {
  const connection = connect(options);
  const keys = keysOf(EXPIRY.leases * options.scale, 0);
  const putWithLease = async (space: KeySpace, index: number, TTL: number): Promise<void> => {
    const { ID } = await connection.call(LeaseService.leaseGrant, { TTL });
    await space.put(connection, index, ID);
  };
  // The common deadline must be chosen before the grants, so a sample predicts their duration.
  const sampleMs = await elapsedMs(() => keysOf(keys.count / 4, 0, '/sample/').fill(options));
  const lockTtlMs = EXPIRY.lockTtlSeconds * 1_000;
  const lastDueMs = performance.now() + 10 * sampleMs + 2 * lockTtlMs;
  const ttlSeconds = (): number => Math.max(1, Math.floor((lastDueMs - performance.now()) / 1_000));
  await fill(options, keys.count, (_, i) => putWithLease(keys, i, ttlSeconds()), FILL_CLIENTS);
  const spareMs = lastDueMs - lockTtlMs - performance.now();
  if (spareMs < 0) throw new Error('granting the leases took longer than predicted');
  await sleep(spareMs);
  const lockDueMs = performance.now() + lockTtlMs;
  await putWithLease(keysOf(1, 0, LOCK_PREFIX), 0, EXPIRY.lockTtlSeconds);
  await sleep(lastDueMs - 1_000 - LEAD_IN_MS - performance.now());
  const secondsUntilEmpty = async (prefix: string, sinceMs: number): Promise<number | null> => {
    const isEmpty = async () =>
      (await connection.count(prefixRange(prefix)).catch(() => null)) === 0;
    const isDone = await holdsWithin(EXPIRY.timeoutMs, isEmpty, EXPIRY.pollMs);
    return isDone ? Math.max(0, performance.now() - sinceMs) / 1_000 : null;
  };
  return async () => {
    const [lockLateSeconds, seconds] = await Promise.all([
      secondsUntilEmpty(LOCK_PREFIX, lockDueMs),
      secondsUntilEmpty(PREFIX, lastDueMs),
    ]);
    return { lockLateSeconds, seconds };
  };
}

/** Returns after `seconds`, without waiting for the requests that are in flight. */
async function closedLoop(clients: number, { seconds }: AggressorOptions, send: Send) {
  const load = new Load({ clients, seconds }, send);
  await sleep(seconds * 1_000);
  return { perSecond: load.succeeded / seconds, rejectedPerSecond: load.rejected / seconds };
}

async function main(name: keyof typeof AGGRESSORS, options: AggressorOptions): Promise<void> {
  process.once('disconnect', () => process.exit());
  const run = await AGGRESSORS[name](options);
  os.setPriority(NICENESS);
  process.send!({});
  await once(process, 'message');
  process.send!(await run());
}

if (process.argv[1] === __filename) {
  void main(process.argv[2] as keyof typeof AGGRESSORS, JSON.parse(process.argv[3]!));
}
