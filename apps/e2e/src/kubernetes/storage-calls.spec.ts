/**
 * Replays kube-apiserver's storage calls on a member and through a gateway, including the lease
 * renewals of 600 nodes (5,000 with ALL=1) while the leader is killed.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { KubeCache } from '../testing/kubernetes/watch-cache.js';
import { KubeNodes, NODE_LEASES } from '../testing/kubernetes/kubelets.js';
import { KubeStore, type StoredObject } from '../testing/kubernetes/kube-store.js';
import { until } from '../testing/process.js';
import type { RawWatch } from '../testing/clients/raw-client.js';

jest.setTimeout(600_000);

/** More than one page of a list. */
const NODES = Number(process.env['NODES'] ?? 600);
/** A kubelet renews every 10 s. */
const RENEWAL_SECONDS = 10;
const LIST_MS = 2_000;
const COMPACTED = {
  code: 11,
  text: 'etcdserver: mvcc: required revision has been compacted',
};

let cluster: TestCluster;
const stores: KubeStore[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1 });
});

afterAll(async () => {
  for (const store of stores) store.close();
  await cluster?.stop();
});

function storeAt(url: string | undefined): KubeStore {
  const store = new KubeStore(url ?? '');
  stores.push(store);
  return store;
}

const keysOf = (items: readonly StoredObject[]): string[] => items.map(({ key }) => key);

describe.each(['member', 'gateway'] as const)('on a %s', (place) => {
  const prefix = `/registry/pods/${place}/`;
  const key = `${prefix}a`;
  let store: KubeStore;
  beforeAll(() => {
    const [front] = place === 'member' ? cluster.members : cluster.gateways;
    store = storeAt(front?.clientUrl);
  });

  it("serves the API server's start-up calls", async () => {
    await store.healthy();
    const [major, minor, patch] = (await store.version()).split('.').map(Number);
    expect([major, Number(minor) * 1000 + Number(patch) >= 5_013]).toEqual([3, true]);
    expect(await store.currentRevision(prefix)).toBeGreaterThan(0);
  });

  it('updates an object only at the expected revision, and otherwise returns the current one', async () => {
    const created = await store.create(key, 'one');
    expect(created).toMatchObject({ succeeded: true, found: null });
    expect(await store.create(key, 'two')).toEqual({
      succeeded: false,
      revision: created.revision,
      found: null,
    });
    const one = { key, value: 'one', revision: created.revision };
    const stale = { succeeded: false, revision: created.revision, found: one };
    expect(await store.update(key, 'two', created.revision - 1)).toEqual(stale);
    expect(await store.delete(key, created.revision - 1)).toEqual(stale);
    const updated = await store.update(key, 'two', created.revision);
    expect(updated).toEqual({ succeeded: true, revision: created.revision + 1, found: null });
    expect((await store.get(key)).found).toEqual({ key, value: 'two', revision: updated.revision });
    expect((await store.get(key, created.revision)).found).toEqual(one);
    expect(await store.delete(key, updated.revision)).toMatchObject({ succeeded: true });
    expect(await store.delete(key, updated.revision)).toMatchObject({
      succeeded: false,
      found: null,
    });
  });

  it('lists at one revision, paginated or streamed, despite concurrent writes', async () => {
    const names = Array.from({ length: 25 }, (_, i) => `${prefix}p${String(i).padStart(2, '0')}`);
    for (const name of names) await store.create(name, name);
    const first = await store.page(prefix, 10);
    expect(first).toMatchObject({ count: 25, items: { length: 10 } });
    await store.create(`${prefix}p105`, 'late');
    const { found } = await store.get(names[20] as string);
    expect(await store.delete(names[20] as string, found?.revision ?? 0)).toMatchObject({
      succeeded: true,
    });
    const from = `${first.items.at(-1)?.key}\0`;
    const second = await store.page(prefix, 20, first.revision, from);
    expect(keysOf([...first.items, ...second.items])).toEqual(names);
    expect(second.count).toBe(15);
    const now = await store.list(prefix, 3);
    const left = [...names.slice(0, 20), ...names.slice(21), `${prefix}p105`].sort();
    expect(keysOf(now.items)).toEqual(left);
    expect(await store.listStream(prefix)).toMatchObject({ ...now, count: 25 });
    expect(keysOf((await store.listStream(prefix, first.revision)).items)).toEqual(names);
    expect(await store.listStream(prefix, 0, 7)).toMatchObject({ count: 25, items: { length: 7 } });
    expect(await store.count(prefix)).toBe(25);
    expect(await store.keys(prefix)).toEqual(keysOf(now.items));
  });

  it('deletes all Events of a lease at once, and reports it to watches', async () => {
    const events = `/registry/events/${place}/`;
    const cache = await KubeCache.open('events', storeUrl(place), events);
    // The lease must outlast the 20 writes.
    const lease = await store.lease(6);
    for (let i = 0; i < 20; i++) await store.create(`${events}${i}`, 'happened', lease);
    await until('they are in the cache', () => cache.events >= 20);
    await until('they are gone', async () => (await store.count(events)) === 0);
    expect((await cache.read()).items).toEqual([]);
    expect(cache).toMatchObject({ events: 40, violations: [] });
    cache.close();
  });

  it('compacts once for all API servers, and makes older watches list again', async () => {
    const [{ items }, start] = [await store.list(prefix), await store.currentRevision(prefix)];
    const known = await store.compact(-1, 0);
    const one = await store.compact(known.time, start);
    expect(one).toMatchObject({ time: known.time + 1, compacted: start });
    expect(await store.compact(known.time, start)).toMatchObject({ time: one.time, compacted: 0 });
    await expect(store.page(prefix, 500, start - 1)).rejects.toMatchObject(COMPACTED);
    await expect(store.listStream(prefix, start - 1)).rejects.toMatchObject(COMPACTED);
    expect((await store.list(prefix, 500, start)).items).toEqual(items);
    let watch: RawWatch | null = null;
    const behind = await new Promise<number>((resolve, reject) => {
      watch = store.watch(prefix, start - 2, {
        response: ({ canceled, compactRevision }) => canceled && resolve(compactRevision),
        end: reject,
      });
    });
    (watch as RawWatch | null)?.close();
    expect(behind).toBe(start);
  });
});

function storeUrl(place: 'member' | 'gateway'): string {
  const [front] = place === 'member' ? cluster.members : cluster.gateways;
  return front?.clientUrl ?? '';
}

sampledEach(
  it,
  [NODES],
  [5_000],
)(
  'keeps watch caches equal to the store while %i nodes renew and the leader is killed',
  async (count) => {
    await cluster.ready();
    const urls = [...cluster.members, ...cluster.gateways].map(({ clientUrl }) => clientUrl);
    expect((await cluster.etcdctl(['del', '--prefix', NODE_LEASES])).code).toBe(0);
    const nodes = new KubeNodes(urls.map(storeAt), count);
    await nodes.create();
    const caches = await Promise.all(
      [...cluster.members, ...cluster.gateways].map(({ name, clientUrl }) =>
        KubeCache.open(name, clientUrl, NODE_LEASES),
      ),
    );
    nodes.start(RENEWAL_SECONDS);
    let isOver = false;
    const differences: string[] = [];
    const compared = caches.map(async (cache, i) => {
      // Every endpoint must return the same state.
      const other = storeAt(urls[(i + 1) % urls.length]);
      let reads = 0;
      while (!isOver) {
        const { revision, items } = await cache.read();
        const list = () =>
          i % 2 === 0
            ? other.list(NODE_LEASES, 500, revision)
            : other.listStream(NODE_LEASES, revision);
        // The endpoint may be the member that was killed.
        await until(`revision ${revision} is listed for ${cache.name}`, async () => {
          const stored = await list().catch(() => null);
          if (stored) differences.push(...differencesOf(cache.name, revision, items, stored.items));
          return stored !== null;
        });
        reads++;
        await pause(LIST_MS);
      }
      return reads;
    });
    const running = Promise.all(compared);
    await until('a third has renewed', () => nodes.alive > count / 3, 120_000);
    const killed = await cluster.leader(30_000);
    if (killed === null) throw new Error('no leader');
    await killed.process.stop('SIGKILL');
    const before = nodes.renewed;
    await until('renewals go on', () => nodes.renewed > before + count / 10);
    cluster.startMember(killed);
    await until('every node has renewed', () => nodes.alive === count, 300_000);
    nodes.stop();
    await until('the last responses', () => nodes.idle);
    isOver = true;
    const reads = await running;
    expect(differences).toEqual([]);
    for (const cache of caches) expect(cache).toMatchObject({ violations: [], lists: 1 });
    const last = await (caches[0] as KubeCache).read();
    expect(nodes.verify(last.items)).toEqual([]);
    expect(Math.min(...reads)).toBeGreaterThan(1);
    for (const cache of caches) cache.close();
    console.log(
      `${nodes.renewed} renewals, ${nodes.failed} without a response; reads ${reads.join(' ')}`,
    );
  },
);

function differencesOf(
  name: string,
  revision: number,
  cached: readonly StoredObject[],
  stored: readonly StoredObject[],
): string[] {
  const isSame = (item: StoredObject, i: number): boolean => {
    const other = stored[i];
    return (
      item.key === other?.key && item.revision === other.revision && item.value === other.value
    );
  };
  if (cached.length === stored.length && cached.every(isSame)) return [];
  const at = cached.findIndex((item, i) => !isSame(item, i));
  const what = `${cached[at]?.key} at ${cached[at]?.revision}, not ${stored[at]?.revision}`;
  return [`${name} at ${revision}: ${cached.length} of ${stored.length}, ${what}`];
}
