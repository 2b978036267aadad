import { type Engine, Random, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { MemoryEngine, VirtualClock, testSeed } from '@conclave/testkit';
import { LocalStore } from './local-store.js';
import { DEFAULT_STORE_LIMITS, StoreError, type StoreLimits } from './registry-store.js';

const SEED = testSeed(process.env);
const SCHEDULER = { yieldTo: (task: () => void) => void setImmediate(task) };

class RegistryHost {
  readonly engine = new MemoryEngine(SCHEDULER);
  readonly clock = new VirtualClock(1_000);
  failure = '';

  open(limits: Partial<StoreLimits> = {}, engine: Engine = this.engine): Promise<LocalStore> {
    const failed = (message: string): void => {
      this.failure = message;
    };
    const ports = { engine, clock: this.clock, failed };
    return LocalStore.open({ ...DEFAULT_STORE_LIMITS, ...limits }, ports);
  }
}

/** Wraps the engine so that a crashed process issues no further operations. */
function engineOf(engine: Engine, isDead: () => boolean): Engine {
  return {
    get: (keys, done) => void (isDead() || engine.get(keys, done)),
    scan: (lo, hi, limit, done) => void (isDead() || engine.scan(lo, hi, limit, done)),
    getStored: (keys, done) => void (isDead() || engine.getStored(keys, done)),
    join: (parts, done) => void (isDead() || engine.join(parts, done)),
    write: (ops, done) => void (isDead() || engine.write(ops, done)),
    flush: (done) => void (isDead() || engine.flush(done)),
    snapshot: () => engine.snapshot(),
    reclaim: (done) => engine.reclaim(done),
    sizeBytes: () => engine.sizeBytes(),
    measure: (done) => engine.measure(done),
    close: (done) => void (isDead() || engine.close(done)),
  };
}

const ids = async (store: LocalStore, token: string): Promise<string[]> => {
  const { record } = await store.read(token);
  return (record?.members ?? []).map((m) => m.id);
};

test('orders members by registration, not by ID', async () => {
  const store = await new RegistryHost().open();
  await store.createToken('token-one', 3);
  for (const id of ['c', 'a', 'b']) await store.putMember('token-one', id, `v${id}`, 'create');
  expect(await ids(store, 'token-one')).toEqual(['c', 'a', 'b']);
  await store.putMember('token-one', 'c', 'other', 'update');
  expect(await ids(store, 'token-one')).toEqual(['c', 'a', 'b']);
  await store.putMember('token-one', 'c', 'again', 'set');
  expect(await ids(store, 'token-one')).toEqual(['a', 'b', 'c']);
});

test('rejects invalid changes with a code, without using an index', async () => {
  const store = await new RegistryHost().open({
    tokensMax: 1,
    membersPerTokenMax: 1,
    bytesMax: 20,
  });
  const codes: unknown[] = [];
  const code = async (change: ReturnType<LocalStore['createToken']>): Promise<void> => {
    const changed = await change;
    codes.push(changed.ok ? changed.index : changed.code);
  };
  await code(store.putMember('token-one', 'a', 'v', 'create'));
  await code(store.createToken('token-one', 3));
  await code(store.createToken('token-one', 3));
  await code(store.createToken('token-two', 3));
  await code(store.putMember('token-one', 'a', 'v', 'update'));
  await code(store.putMember('token-one', 'a', 'far too long a value', 'create'));
  await code(store.putMember('token-one', 'a', 'v', 'create'));
  await code(store.putMember('token-one', 'a', 'v', 'create'));
  await code(store.putMember('token-one', 'b', 'v', 'set'));
  await code(store.removeMember('token-one', 'b'));
  await code(store.removeMember('token-one', 'a'));
  await code(store.removeToken('token-two'));
  expect(codes).toEqual([
    'no-token',
    2,
    'token-exists',
    'too-many-tokens',
    'no-member',
    'registry-full',
    3,
    'member-exists',
    'too-many-members',
    'no-member',
    4,
    'no-token',
  ]);
});

test('hides and sweeps an expired token, and allows reusing its name', async () => {
  const host = new RegistryHost();
  const store = await host.open({ tokenTtlMs: 1_000 });
  await store.createToken('token-one', 3);
  await store.putMember('token-one', 'a', 'v', 'create');
  host.clock.run(999);
  expect(await ids(store, 'token-one')).toEqual(['a']);
  host.clock.run(1);
  expect((await store.read('token-one')).record).toBeNull();
  expect(await store.createToken('token-one', 2)).toMatchObject({ ok: true });
  expect(await ids(store, 'token-one')).toEqual([]);
  host.clock.run(1_000);
  expect(await store.sweep()).toBe(1);
  expect(store.tokenCount).toBe(0);
  host.engine.crash();
  expect((await (await host.open()).read('token-one')).record).toBeNull();
});

test('loads a registry that needs several scans', async () => {
  const host = new RegistryHost();
  const store = await host.open({ tokensMax: 2_000 });
  const made = Array.from({ length: 1_100 }, (_, i) => store.createToken(`token-${i}`, 3));
  await Promise.all(made);
  await store.putMember('token-1099', 'a', 'v', 'create');
  host.engine.crash();
  const again = await host.open();
  expect(again.tokenCount).toBe(1_100);
  expect(await ids(again, 'token-1099')).toEqual(['a']);
});

test('notifies a listener once a change is readable, until it unsubscribes', async () => {
  const store = await new RegistryHost().open();
  await store.createToken('token-one', 3);
  const seen: number[] = [];
  const stop = store.watch('token-one', () => {
    void store.read('token-one').then(({ record }) => seen.push(record?.members.length ?? -1));
  });
  await store.putMember('token-one', 'a', 'v', 'create');
  await store.createToken('token-two', 3);
  stop();
  await store.putMember('token-one', 'b', 'v', 'create');
  expect(seen).toEqual([1]);
});

test('fails permanently after an engine error', async () => {
  const host = new RegistryHost();
  const store = await host.open();
  await store.createToken('token-one', 3);
  host.engine.inject = (operation) => {
    return operation === 'flush' ? { code: 'EIO', message: 'flush: no more' } : null;
  };
  await expect(store.putMember('token-one', 'a', 'v', 'create')).rejects.toThrow(StoreError);
  await expect(store.putMember('token-one', 'b', 'v', 'create')).rejects.toThrow(/no more/);
  expect(host.failure).toContain('flush: no more');
  expect(await ids(store, 'token-one')).toEqual([]);
  expect(await store.isHealthy()).toBe(false);
});

test(`acknowledged changes survive crashes at random points (SEED=${SEED})`, async () => {
  const random = new Random(SEED);
  const host = new RegistryHost();
  for (let life = 0; life < 30; life++) {
    let isDead = false;
    const store = await host.open(
      {},
      engineOf(host.engine, () => isDead),
    );
    const before = (await store.read('token-one')).record;
    if (before === null) await store.createToken('token-one', 3);
    const acknowledged = new Set(before?.members.map((m) => m.id));
    const removed = new Set<string>();
    let index = (await store.read('token-one')).index;
    const worker = async (name: string): Promise<void> => {
      for (let i = 0; i < 5; i++) {
        const id = `${life}-${name}-${i}`;
        const changed = await store.putMember('token-one', id, 'v', 'create');
        // A response after the crash would not reach the client.
        if (isDead) return;
        if (changed.ok) acknowledged.add(id);
        if (changed.ok && random.chance(0.3)) {
          acknowledged.delete(id);
          await store.removeMember('token-one', id);
          if (isDead) return;
          removed.add(id);
        }
        index = Math.max(index, changed.index);
      }
    };
    const workers = ['x', 'y', 'z'].map(worker);
    for (let iterations = random.below(40); iterations > 0; iterations--) {
      await new Promise((done) => setImmediate(done));
    }
    isDead = true;
    host.engine.crash(random.chance(0.5));
    // The workers of a crashed process may never finish.
    void Promise.allSettled(workers);
    const again = await host.open({ membersPerTokenMax: 1_000 });
    const survivors = new Set(await ids(again, 'token-one'));
    for (const id of acknowledged) expect(survivors).toContain(id);
    for (const id of removed) expect(survivors).not.toContain(id);
    const next = await again.putMember('token-one', `${life}-next`, 'v', 'set');
    expect(next.ok && next.index).toBeGreaterThan(index);
    await again.removeToken('token-one');
    host.engine.crash();
  }
});

describe('a publication', () => {
  test('renews the token, survives a restart, and is deleted with the token', async () => {
    const host = new RegistryHost();
    const limits = { tokenTtlMs: 100 };
    const store = await host.open(limits);
    await store.createToken('token-one', 3);
    host.clock.run(60);
    expect(await store.publish('token-one', 'first', 0)).toMatchObject({ ok: true, index: 3 });
    expect(await store.publish('token-one', 'stale', 0)).toMatchObject({
      code: 'publication-changed',
    });
    host.clock.run(60);
    const again = await host.open(limits);
    expect((await again.read('token-one')).record?.publication?.value).toBe('first');
    host.clock.run(40);
    expect(await again.publish('token-one', 'late', 3)).toMatchObject({ code: 'no-token' });
    await again.createToken('token-one', 3);
    expect((await again.read('token-one')).record?.publication).toBeNull();
  });

  test('counts toward the size limit of the registry', async () => {
    const store = await new RegistryHost().open({ bytesMax: 8 });
    await store.createToken('token-one', 3);
    await store.publish('token-one', '12345', 0);
    expect(await store.publish('token-one', '123456789', 3)).toMatchObject({
      code: 'registry-full',
    });
    await store.removePublication('token-one');
    expect(await store.publish('token-one', '12345678', 0)).toMatchObject({ ok: true });
  });

  test.each([true, undefined])('keeps isFixed: %s for release 0.7.0', async (isFixed) => {
    const host = new RegistryHost();
    const [stored, created] = [encodeUtf8('t/token-one'), encodeUtf8('t/token-two')];
    await (await host.open()).createToken('token-two', 1);
    const row = { size: 1, sizeIndex: 1, createdMs: 1, ttlMs: 0, removedIndex: 0, isFixed };
    const value = encodeUtf8(JSON.stringify(row));
    await new Promise((done) => host.engine.write([{ type: 'put', key: stored, value }], done));
    expect(await (await host.open()).publish('token-one', 'value', 0)).toMatchObject({ ok: true });
    const flags = await new Promise((done) =>
      host.engine.get([stored, created], (_error, rows) =>
        done(rows.map((one) => JSON.parse(decodeUtf8(one!)).isFixed)),
      ),
    );
    expect(flags).toEqual([isFixed, true]);
  });

  test('can be added to a stored registry without publications', async () => {
    const host = new RegistryHost();
    const ops = Object.entries({
      meta: '{"format":1,"index":5}',
      't/token-one': '{"size":1,"sizeIndex":4,"createdMs":1,"ttlMs":0,"removedIndex":0}',
      'm/token-one/a': '{"value":"n1=http://10.0.0.1:2380","createdIndex":5,"modifiedIndex":5}',
    }).map(([key, value]) => ({
      type: 'put' as const,
      key: encodeUtf8(key),
      value: encodeUtf8(value),
    }));
    await new Promise((done) => host.engine.write(ops, done));
    await (await host.open()).publish('token-one', 'value', 0);
    expect((await (await host.open()).read('token-one')).record).toMatchObject({
      expiresMs: null,
      members: [{ id: 'a' }],
      publication: { value: 'value', modifiedIndex: 6 },
    });
  });
});
