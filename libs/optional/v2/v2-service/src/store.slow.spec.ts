import { type Scheduler, type StreamedMessage, decodeUtf8, NO_PROBE } from '@conclave/base';
import { ResponseBudget } from '@conclave/memory';
import { V2Request } from '@conclave/wire';
import { V2Store, validateV2Request } from './store.js';
import { V2Listing } from './listing.js';
import type { V2Node } from './node.js';
import { V2StoreError, V2StoreErrorCode } from './types.js';

const S = 1_000_000_000n;
/** 2026-01-01T00:00:00Z */
const NOW = 1_767_225_600n * S;
const AT_ONCE: Scheduler = { yieldTo: (task) => task() };

class TestStore {
  readonly store = new V2Store();

  /** Returns the parsed response, or `code cause` for an error. */
  apply(method: string, path: string, fields: Partial<V2Request> = {}): unknown {
    const outcome = this.store.change(V2Request.create({ method, path, time: NOW, ...fields }));
    if (outcome === null) return null;
    if (!outcome.ok) return `${outcome.error.code} ${outcome.error.cause}`;
    return JSON.parse(decodeUtf8(outcome.event.json));
  }

  put(path: string, val = '', fields: Partial<V2Request> = {}): unknown {
    return this.apply('PUT', path, { val, ...fields });
  }

  text(path: string, isRecursive = false, isSorted = true): string {
    const node = this.store.nodeAt(path);
    if (node instanceof V2StoreError) return `${node.code} ${node.cause}`;
    let text = '';
    new V2Listing({ isRecursive, isSorted, nowNs: NOW }, AT_ONCE, (event) => {
      text = decodeUtf8(event as Uint8Array);
    }).start(node);
    return text;
  }
}

test('a set assigns new indexes and reports the previous node', () => {
  const fixture = new TestStore();
  fixture.put('/a', '1');
  expect(fixture.put('/a', '2')).toEqual({
    action: 'set',
    node: { key: '/a', value: '2', modifiedIndex: 2, createdIndex: 2 },
    prevNode: { key: '/a', value: '1', modifiedIndex: 1, createdIndex: 1 },
  });
});

test('creates missing parent directories, and fails if a parent is a key', () => {
  const fixture = new TestStore();
  fixture.put('/a/b/c', '1');
  expect(fixture.text('/a')).toBe(
    '{"action":"get","node":{"key":"/a","dir":true,"nodes":[{"key":"/a/b","dir":true,' +
      '"modifiedIndex":1,"createdIndex":1}],"modifiedIndex":1,"createdIndex":1}}',
  );
  expect(fixture.put('/a/b/c/d')).toBe('104 /a/b/c');
  expect(fixture.apply('POST', '/a/b/c')).toBe('104 /a/b/c');
  expect(fixture.put('/a/b')).toBe('102 /a/b');
  expect(fixture.put('/a/b', '', { dir: true })).toBe('102 /a/b');
  expect(fixture.store.index).toBe(1);
});

test("an update preserves the created index, and a directory's modified index", () => {
  const fixture = new TestStore();
  fixture.put('/d', '', { dir: true });
  expect(fixture.put('/d', '', { prevExist: true, expiration: NOW + 5n * S })).toMatchObject({
    action: 'update',
    node: { dir: true, ttl: 5, modifiedIndex: 2, createdIndex: 1 },
  });
  expect(fixture.text('/d')).toContain('"modifiedIndex":1,"createdIndex":1');
  expect(fixture.put('/d', 'x', { prevExist: true })).toBe('102 /d');
  fixture.put('/k', '1', { expiration: NOW + S });
  expect(fixture.put('/k', '2', { prevExist: true })).toMatchObject({
    node: { value: '2', modifiedIndex: 4, createdIndex: 3 },
    prevNode: { value: '1', ttl: 1 },
  });
  expect(fixture.text('/k')).not.toContain('ttl');
  expect(fixture.put('/none', '', { prevExist: true })).toBe('100 /none');
  expect(fixture.put('/k', '', { prevExist: false })).toBe('105 /k');
});

test('a compare reports each mismatch and does not apply to directories', () => {
  const fixture = new TestStore();
  fixture.put('/k', 'x');
  expect(fixture.put('/k', 'y', { prevValue: 'z' })).toBe('101 [z != x]');
  expect(fixture.put('/k', 'y', { prevIndex: 9 })).toBe('101 [9 != 1]');
  expect(fixture.apply('DELETE', '/k', { prevValue: 'z', prevIndex: 9 })).toBe(
    '101 [z != x] [9 != 1]',
  );
  expect(fixture.put('/k', 'y', { prevValue: 'x', prevIndex: 1 })).toMatchObject({
    action: 'compareAndSwap',
    node: { value: 'y', modifiedIndex: 2, createdIndex: 1 },
  });
  fixture.put('/d', '', { dir: true });
  expect(fixture.put('/d', 'y', { prevIndex: 3 })).toBe('102 /d');
  expect(fixture.apply('DELETE', '/d', { prevIndex: 3 })).toBe('102 /d');
  expect(fixture.apply('DELETE', '/k', { prevIndex: 2 })).toMatchObject({
    action: 'compareAndDelete',
  });
});

test('deleting a directory requires dir if it is empty, and recursive otherwise', () => {
  const fixture = new TestStore();
  fixture.put('/d/e', '1');
  expect(fixture.apply('DELETE', '/d')).toBe('102 /d');
  expect(fixture.apply('DELETE', '/d', { dir: true })).toBe('108 /d');
  expect(fixture.apply('DELETE', '/d', { recursive: true })).toEqual({
    action: 'delete',
    node: { key: '/d', dir: true, modifiedIndex: 2, createdIndex: 1 },
    prevNode: { key: '/d', dir: true, modifiedIndex: 1, createdIndex: 1 },
  });
  expect(fixture.text('/d/e')).toBe('100 /d');
  expect(fixture.store.tree.bytes).toBe(0);
});

test('the root is read-only', () => {
  const fixture = new TestStore();
  expect(fixture.put('/')).toBe('107 /');
  expect(fixture.put('/', '', { prevIndex: 1 })).toBe('107 /');
  expect(fixture.put('/', '', { prevExist: true })).toBe('107 /');
  expect(fixture.apply('DELETE', '/', { recursive: true })).toBe('107 /');
  expect(fixture.apply('DELETE', '/', { prevIndex: 1 })).toBe('102 ');
  expect(fixture.apply('POST', '/')).toMatchObject({ node: { key: '/00000000000000000001' } });
  expect(fixture.apply('PATCH', '/')).toBeNull();
});

test('hidden nodes are omitted from listings but can be read directly', () => {
  const fixture = new TestStore();
  fixture.put('/d/_h/x', '1');
  fixture.put('/d/b', '1');
  fixture.put('/d/a', '<');
  expect(fixture.text('/d', true)).toBe(
    '{"action":"get","node":{"key":"/d","dir":true,"nodes":[' +
      '{"key":"/d/a","value":"\\u003c","modifiedIndex":3,"createdIndex":3},' +
      '{"key":"/d/b","value":"1","modifiedIndex":2,"createdIndex":2}],' +
      '"modifiedIndex":1,"createdIndex":1}}',
  );
  expect(fixture.text('/d/_h', true)).toContain('"/d/_h/x"');
  expect(new TestStore().text('/')).toBe('{"action":"get","node":{"dir":true}}');
});

test('sorts names in UTF-8 byte order, including surrogate pairs', () => {
  const fixture = new TestStore();
  const names = ['a', 'ab', 'b', 'é', '\uff01', '\u{1f511}'];
  for (const name of names.toReversed()) fixture.put(`/${name}`);
  const { node } = JSON.parse(fixture.text('/')) as { node: { nodes: { key: string }[] } };
  expect(node.nodes.map(({ key }) => key.slice(1))).toEqual(names);
});

test('a listing is a consistent snapshot across event-loop iterations', () => {
  const { store, ...fixture } = new TestStore();
  expect(fixture).toEqual({});
  const put = (path: string, val: string): void => {
    store.change(V2Request.create({ method: 'PUT', path, val }));
  };
  for (let i = 0; i < 20_000; i++) put(`/d/${i}`, 'old');
  const tasks: (() => void)[] = [];
  let text = '';
  const options = { isRecursive: true, isSorted: true, nowNs: NOW };
  const node = store.nodeAt('/');
  if (node instanceof V2StoreError) throw new Error('the root is missing');
  new V2Listing(options, { yieldTo: (task) => void tasks.push(task) }, (event) => {
    (event as StreamedMessage).collect((bytes) => (text = decodeUtf8(bytes)), jest.fn());
  }).start(node);
  for (let i = 0; i < 20_000; i++) put(`/d/${i}`, 'new');
  let count = 0;
  for (let next = tasks.shift(); next !== undefined; next = tasks.shift(), count++) next();
  expect(count).toBeGreaterThan(5);
  expect(text.match(/"old"/g)).toHaveLength(20_000);
  expect(text).not.toContain('new');
  expect(() => void JSON.parse(text)).not.toThrow();
});

test('a large listing is encoded at the speed of its reader', () => {
  const fixture = new TestStore();
  const path = `/${'é'.repeat(1_000)}`;
  for (let i = 0; i < 2_000; i++) fixture.put(`${path}/${i}`, '<');
  let stream = null as unknown as StreamedMessage;
  new V2Listing({ isRecursive: true, isSorted: true, nowNs: NOW }, AT_ONCE, (response) => {
    stream = response as StreamedMessage;
  }).start(fixture.store.tree.root);
  expect(stream.length).toBeGreaterThan(4_000_000);
  const chunks: Uint8Array[] = [];
  while (stream.available > 0) {
    expect(stream.available).toBeLessThan(300_000);
    chunks.push(stream.cut(Math.min(stream.available, 100_000)));
  }
  const { node } = JSON.parse(Buffer.concat(chunks).toString());
  const keys = Array.from({ length: 2_000 }, (_, i) => `${path}/${i}`).sort();
  expect(node.nodes[0].nodes.map(({ key }: { key: string }) => key)).toEqual(keys);
});

test('a large listing waits for memory, and then lists the present tree', () => {
  const fixture = new TestStore();
  for (let i = 0; i < 2_000; i++) fixture.put(`/d/${i}`, 'v'.repeat(1_000));
  const budget = new ResponseBudget({ bytesMax: 4 * 2 ** 20, waitingMax: 1 }, AT_ONCE, NO_PROBE);
  budget.allow(0);
  const list = (path: string) => {
    const seen: { response?: Uint8Array | StreamedMessage; isRejected?: true } = {};
    const start = (): void => void listing.start(fixture.store.nodeAt(path) as V2Node);
    const memory = { budget, admitted: start, rejected: () => void (seen.isRejected = true) };
    const options = { isRecursive: true, isSorted: false, nowNs: NOW, memory };
    const listing = new V2Listing(options, AT_ONCE, (response) => (seen.response = response));
    start();
    return seen;
  };
  const [first, second, third, small] = [list('/d'), list('/d'), list('/d'), list('/d/1')];
  expect([second, third, small]).toEqual([
    {},
    { isRejected: true },
    { response: expect.any(Uint8Array) },
  ]);
  fixture.put('/d/late', 'v');
  (first.response as StreamedMessage).cancel();
  const stream = second.response as StreamedMessage;
  const chunks: Uint8Array[] = [];
  while (stream.available > 0) chunks.push(stream.cut(stream.available));
  expect(JSON.parse(Buffer.concat(chunks).toString()).node.nodes).toHaveLength(2_001);
  expect(budget.bytes).toBe(0);
});

describe('TTL', () => {
  test('nodes expire in deadline order, and a directory produces one event', () => {
    const { store } = new TestStore();
    const put = (path: string, seconds: bigint, dir = false): void => {
      const expiration = NOW + seconds * S;
      store.change(V2Request.create({ method: 'PUT', path, dir, expiration, time: NOW }));
    };
    put('/late', 3n);
    put('/d', 2n, true);
    put('/d/k', 9n);
    put('/early', 1n);
    expect(store.expire(NOW)).toBe(0);
    expect(store.expire(NOW + 2n * S)).toBe(2);
    const events = [...store.window.events].slice(-2).map(({ json }) => decodeUtf8(json));
    expect(events).toEqual([
      expect.stringMatching(/^\{"action":"expire","node":\{"key":"\/early","modifiedIndex":5,/),
      expect.stringMatching(
        /^\{"action":"expire","node":\{"key":"\/d","dir":true,"modifiedIndex":6,/,
      ),
    ]);
    expect(store.expire(NOW + 100n * S)).toBe(1);
    expect(store.tree.root.children?.size).toBe(0);
  });

  test('one call expires at most 250 nodes', () => {
    const { store } = new TestStore();
    for (let i = 0; i <= 250; i++) {
      store.change(V2Request.create({ method: 'PUT', path: `/${i}`, expiration: NOW }));
    }
    expect([store.expire(NOW), store.expire(NOW), store.expire(NOW)]).toEqual([250, 1, 0]);
  });

  test('is rounded up, omitted at 0, and ignored for an expiration before 2000', () => {
    const fixture = new TestStore();
    const ttl = (expiration: bigint): unknown => {
      const { node } = fixture.put('/k', '', { expiration }) as { node: Record<string, unknown> };
      return [node['ttl'], node['expiration']];
    };
    expect(ttl(NOW + 1n)).toEqual([1, '2026-01-01T00:00:00.000000001Z']);
    expect(ttl(NOW + S + S / 2n)).toEqual([2, '2026-01-01T00:00:01.5Z']);
    expect(ttl(NOW)).toEqual([undefined, '2026-01-01T00:00:00Z']);
    expect(ttl(-5n)).toEqual([undefined, undefined]);
  });

  test('a refresh preserves the value and requires an existing key', () => {
    const fixture = new TestStore();
    const refresh = { refresh: true, expiration: NOW + S };
    expect(fixture.put('/k', '', refresh)).toBe('100 /k');
    fixture.put('/k', 'x');
    expect(fixture.put('/k', '', refresh)).toMatchObject({ node: { value: 'x', ttl: 1 } });
    expect(fixture.put('/k', '', { ...refresh, prevExist: true })).toMatchObject({
      node: { value: 'x' },
    });
  });
});

test('rejects a path with too many segments', () => {
  const path = '/a'.repeat(257);
  expect(validateV2Request(V2Request.create({ path }))?.code).toBe(V2StoreErrorCode.INVALID_FORM);
  expect(validateV2Request(V2Request.create({ path: path.slice(2) }))).toBeNull();
});

test('rejects a write whose directories would repeat a long path many times', () => {
  const validate = (method: string, path: string): string | undefined =>
    validateV2Request(V2Request.create({ method, path }))?.cause;
  const path = `/${'a'.repeat(999)}`.repeat(256);
  expect(validate('PUT', path)).toBe(
    'the path is too long for its 256 segments: 256000 characters',
  );
  expect(validate('DELETE', path)).toBeUndefined();
  expect(validate('PUT', `/${'a'.repeat(1_000_000)}`)).toBeUndefined();
});
