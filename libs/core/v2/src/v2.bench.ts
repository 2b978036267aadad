import { V2Request } from '@conclave/wire';
import { V2Listing, V2StoreError, V2Store } from './index.js';

/**
 * Measures write cost and the longest event-loop stall for a tree of 250,000 keys. To run it:
 *
 *     npx esbuild libs/core/v2/src/v2.bench.ts --bundle --platform=node \
 *       --conditions=@conclave/source --outfile=/tmp/v2-bench.js && node --expose-gc
 *       /tmp/v2-bench.js
 */
const KEYS = 250_000;
const PER_DIRECTORY = 1_000;
const NOW = 1_767_225_600_000_000_000n;
const VALUE = 'x'.repeat(200);

function show(what: string, ms: number, unit = 'ms'): void {
  console.log(`${what.padEnd(44)} ${ms.toFixed(unit === 'ms' ? 1 : 2).padStart(9)} ${unit}`);
}

/** Returns CPU milliseconds, which are less sensitive to other load than wall time. */
function timed(task: () => void): number {
  const from = process.cpuUsage();
  task();
  const { user, system } = process.cpuUsage(from);
  return (user + system) / 1_000;
}

function pathOf(i: number, isFlat: boolean): string {
  return isFlat ? `/flat/${i}` : `/deep/${Math.floor(i / PER_DIRECTORY)}/${i}`;
}

function fill(store: V2Store, isFlat: boolean): void {
  for (let i = 0; i < KEYS; i++) {
    const expiration = NOW + BigInt(i) * 1_000_000n;
    const path = pathOf(i, isFlat);
    store.change(V2Request.create({ method: 'PUT', path, val: VALUE, time: NOW, expiration }));
  }
}

/** Encodes a listing and returns the duration of its longest task. */
function longestTask(store: V2Store, isSorted: boolean): number {
  const tasks: (() => void)[] = [];
  const root = store.nodeAt('/');
  if (root instanceof V2StoreError) throw new Error('the root is missing');
  const options = { isRecursive: true, isSorted, nowNs: NOW };
  const listing = new V2Listing(options, { yieldTo: (task) => void tasks.push(task) }, () => {});
  let longest = timed(() => void listing.start(root));
  for (let next = tasks.shift(); next !== undefined; next = tasks.shift()) {
    longest = Math.max(longest, timed(next));
  }
  return longest;
}

for (const isFlat of [false, true]) {
  console.log(isFlat ? '\nall in one directory' : `${PER_DIRECTORY} in each directory`);
  globalThis.gc?.();
  const before = process.memoryUsage().heapUsed;
  const store = new V2Store();
  show('a write', (timed(() => fill(store, isFlat)) * 1_000) / KEYS, 'µs');
  store.takeChanges();
  globalThis.gc?.();
  show('memory of a key', (process.memoryUsage().heapUsed - before) / KEYS, 'bytes');
  show('the longest task of a listing', longestTask(store, false));
  show('the longest task of a sorted one', longestTask(store, true));
  const soon = NOW + 1_000_000_000n;
  show(
    'one expiry pass',
    timed(() => void store.expire(soon)),
  );
  const path = isFlat ? '/flat' : '/deep';
  const remove = V2Request.create({ method: 'DELETE', path, recursive: true });
  show(
    'all keys deleted at once',
    timed(() => void store.change(remove)),
  );
}
