/** The loads that compete with the well-behaved client. They run in the aggressor process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Channel } from '../kubernetes/channel.js';
import { elapsedMs, waitUntil } from '../kubernetes/polling.js';
import { integer } from '../kubernetes/requests.js';
import { Watcher } from '../kubernetes/watcher.js';
import type { Figures } from '../report/results.cjs';
import { PUT, RANGE, TXN, bytesField, numberField, putMessage } from '../workload.cjs';
import {
  DISCARD,
  asTxnOperation,
  countKeys,
  grantLease,
  keyOf,
  prefixRange,
  putEncoder,
  rangeEndOf,
} from './requests.js';
import { LEAD_IN_MS } from './steady-client.js';

export interface AggressorOptions {
  readonly port: number;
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
  largeDelete,
  expiry,
} satisfies Record<string, Aggressor>;

const PREFIX = '/aggressor/';
const LOCK_PREFIX = '/lock/';
const WATCHED = { prefix: Buffer.from(PREFIX), rangeEnd: rangeEndOf(PREFIX) };
const FLOOD = { connections: 10, clients: 2_000, keys: 100_000, valueBytes: 1_024 };
const LIST = { clients: 100, keys: 10_000, valueBytes: 4_096 };
const HISTORY = { revisions: 500_000, keys: 10_000, valueBytes: 64 };
const DELETE = { keys: 600_000, keysPerTxn: 100, tailMs: 2_000 };
const EXPIRY = { leases: 40_000, lockTtlSeconds: 3, timeoutMs: 45_000, pollMs: 50 };
const QUOTA_BYTES = 2 ** 20;
const FILL_CLIENTS = 500;
const FILL_RETRY_MS = 50;

async function flood({ port, seconds }: AggressorOptions) {
  const channels = await connect(port, FLOOD.connections);
  const encode = putEncoder(PREFIX, FLOOD.valueBytes);
  let sent = 0;
  return () =>
    closedLoop(FLOOD.clients, seconds, (client) =>
      channels[client % channels.length]!.stream(PUT, encode(sent++ % FLOOD.keys), DISCARD),
    );
}

/** The flood keeps creating keys in a prefix whose quota it exhausts at once. */
async function fullPrefix(options: AggressorOptions) {
  const limits = [bytesField(1, Buffer.from(PREFIX)), numberField(2, QUOTA_BYTES)];
  await new Channel(options.port).request('/conclave.Quota/Set', ...limits);
  return flood(options);
}

async function listers({ port, seconds, scale }: AggressorOptions) {
  const channels = await connect(port, LIST.clients);
  const encode = putEncoder(PREFIX, LIST.valueBytes);
  await fill(LIST.keys * scale, FILL_CLIENTS, (i) => channels[0]!.stream(PUT, encode(i), DISCARD));
  const request = prefixRange(PREFIX);
  let bytes = 0;
  const sink = { take: (_: Buffer, lo: number, hi: number) => void (bytes += hi - lo) };
  return async () => {
    const list = (client: number) => channels[client]!.stream(RANGE, request, sink);
    const figures = await closedLoop(LIST.clients, seconds, list);
    return { ...figures, mbPerSecond: bytes / 1e6 / seconds };
  };
}

/** Watches from the first revision, and starts again whenever the watch has caught up. */
async function watcher({ port, seconds, scale }: AggressorOptions) {
  const channel = new Channel(port);
  const encode = putEncoder(PREFIX, HISTORY.valueBytes);
  const revisions = HISTORY.revisions * scale;
  await fill(revisions, FILL_CLIENTS, (i) =>
    channel.stream(PUT, encode(i % HISTORY.keys), DISCARD),
  );
  return async () => {
    const endMs = performance.now() + seconds * 1_000;
    let events = 0;
    while (performance.now() < endMs) {
      const watch = new Watcher(port, WATCHED, 0, null);
      await waitUntil(() => watch.events >= revisions, endMs - performance.now());
      watch.close();
      events += watch.events;
    }
    return { perSecond: events / seconds };
  };
}

/** One of the keys is watched, so that the server must also produce events. */
async function largeDelete({ port, scale }: AggressorOptions) {
  const channel = new Channel(port);
  const encode = putEncoder(PREFIX, 1, asTxnOperation);
  const { keysPerTxn } = DELETE;
  const txns = Math.ceil((DELETE.keys * scale) / keysPerTxn);
  await fill(txns, FILL_CLIENTS / 50, (txn) => {
    const puts = Array.from({ length: keysPerTxn }, (_, i) => encode(txn * keysPerTxn + i));
    return channel.stream(TXN, Buffer.concat(puts), DISCARD);
  });
  const watch = new Watcher(
    port,
    { prefix: keyOf(PREFIX, 0), rangeEnd: keyOf(PREFIX, 1) },
    0,
    null,
  );
  await waitUntil(() => watch.events > 0, Infinity);
  return async () => {
    const startMs = performance.now();
    const deleted = await channel.request('/etcdserverpb.KV/DeleteRange', prefixRange(PREFIX)).then(
      (response) => Number(integer(response, 2)),
      () => null,
    );
    const seconds = (performance.now() - startMs) / 1_000;
    // The deletion is written to disk after the response.
    await sleep(DELETE.tailMs);
    return { seconds, rejected: Number(deleted !== txns * keysPerTxn) };
  };
}

/** TTLs are whole seconds, so the deadlines are spread over the second before the lock's. */
async function expiry({ port, scale }: AggressorOptions) {
  const channel = new Channel(port);
  const leases = EXPIRY.leases * scale;
  const putWithLease = async (key: Buffer, ttlSeconds: number): Promise<void> => {
    const id = await grantLease(channel, ttlSeconds);
    await channel.request(PUT, putMessage(key, Buffer.alloc(0)), numberField(3, id));
  };
  // The common deadline must be chosen before the grants, so a sample predicts their duration.
  const encode = putEncoder('/sample/', 0);
  const sampleMs = await elapsedMs(() =>
    fill(leases / 4, FILL_CLIENTS, (i) => channel.stream(PUT, encode(i), DISCARD)),
  );
  const lockTtlMs = EXPIRY.lockTtlSeconds * 1_000;
  const lastDueMs = performance.now() + 10 * sampleMs + 2 * lockTtlMs;
  await fill(leases, FILL_CLIENTS, (i) => {
    const ttlSeconds = Math.floor((lastDueMs - performance.now()) / 1_000);
    return putWithLease(keyOf(PREFIX, i), Math.max(1, ttlSeconds));
  });
  const spareMs = lastDueMs - lockTtlMs - performance.now();
  if (spareMs < 0) throw new Error('granting the leases took longer than predicted');
  await sleep(spareMs);
  const lockDueMs = performance.now() + lockTtlMs;
  await putWithLease(keyOf(LOCK_PREFIX, 0), EXPIRY.lockTtlSeconds);
  await sleep(lastDueMs - 1_000 - LEAD_IN_MS - performance.now());
  const secondsUntilEmpty = async (prefix: string, sinceMs: number): Promise<number | null> => {
    const isEmpty = async () => (await countKeys(channel, prefix).catch(() => null)) === 0;
    const isDone = await waitUntil(isEmpty, EXPIRY.timeoutMs, EXPIRY.pollMs);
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

async function connect(port: number, count: number): Promise<Channel[]> {
  const channels = Array.from({ length: count }, () => new Channel(port));
  for (const channel of channels) await channel.ready();
  return channels;
}

/** Calls `write` for each index below `count`, and repeats it until it succeeds. */
async function fill(
  count: number,
  clients: number,
  write: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const client = async (): Promise<void> => {
    while (next < count) {
      const index = next++;
      while (!(await succeeds(write(index)))) await sleep(FILL_RETRY_MS);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

/** Returns after `seconds`, without waiting for the requests that are in flight. */
async function closedLoop(
  clients: number,
  seconds: number,
  request: (client: number) => Promise<unknown>,
): Promise<Figures> {
  let [completed, rejected, isStopped] = [0, 0, false];
  const run = async (client: number): Promise<void> => {
    if (await succeeds(request(client))) completed++;
    else rejected++;
    if (!isStopped) void run(client);
  };
  for (let client = 0; client < clients; client++) void run(client);
  await sleep(seconds * 1_000);
  isStopped = true;
  return { perSecond: completed / seconds, rejectedPerSecond: rejected / seconds };
}

const succeeds = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  );
