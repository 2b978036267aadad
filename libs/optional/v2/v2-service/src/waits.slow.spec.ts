import { V2Request } from '@conclave/wire';
import { type V2Event, V2StoreError } from './types.js';
import { V2Store } from './store.js';

const S = 1_000_000_000n;

class TestStore {
  readonly store = new V2Store();

  apply(method: string, path: string, fields: Partial<V2Request> = {}): void {
    this.store.change(V2Request.create({ method, path, ...fields }));
  }

  /** Starts a wait and returns the list that receives its result. */
  wait(path: string, fields: Partial<V2Request> = {}): string[] {
    const received: string[] = [];
    const query = this.store.queryOf(V2Request.create({ path, ...fields }));
    const found = this.store.window.find(query);
    const notify = (event: V2Event | null): void => {
      received.push(event === null ? 'again' : `${event.index} ${event.path}`);
    };
    if (found instanceof V2StoreError) received.push(`${found.code} ${found.cause}`);
    else if (found === null) this.store.waits.park(query, notify);
    else notify(found);
    return received;
  }
}

test('a wait fires once for its key, or for any descendant if it is recursive', () => {
  const fixture = new TestStore();
  const key = fixture.wait('/a/b');
  const dir = fixture.wait('/a');
  const below = fixture.wait('/a', { recursive: true });
  const all = fixture.wait('/', { recursive: true });
  fixture.apply('PUT', '/ab/b');
  fixture.apply('PUT', '/a/b');
  fixture.apply('PUT', '/a/b');
  expect([key, dir, below, all]).toEqual([['2 /a/b'], [], ['2 /a/b'], ['1 /ab/b']]);
  expect(fixture.store.waits.size).toBe(1);
});

test('deleting a directory notifies waits on nodes that existed in it', () => {
  const fixture = new TestStore();
  fixture.apply('PUT', '/a/b/c');
  const inside = ['/a/b', '/a/b/c'].map((path) => fixture.wait(path));
  const others = ['/a/b/none', '/ab', '/a/bc'].map((path) => fixture.wait(path));
  fixture.apply('DELETE', '/a', { recursive: true });
  expect(inside).toEqual([['2 /a'], ['2 /a']]);
  expect(others).toEqual([[], [], []]);
  expect(fixture.wait('/a/b/c', { since: 2 })).toEqual(['2 /a']);
  expect(fixture.wait('/ab', { since: 2 })).toEqual([]);
});

test('hidden keys match direct waits, and window lookups that are not resumed', () => {
  const fixture = new TestStore();
  const above = fixture.wait('/d', { recursive: true });
  const at = fixture.wait('/d/_h', { recursive: true });
  fixture.apply('PUT', '/d/_h/x');
  expect([above, at]).toEqual([[], ['1 /d/_h/x']]);
  expect(fixture.wait('/d', { recursive: true, since: 1 })).toEqual(['1 /d/_h/x']);
  expect(fixture.wait('/d', { recursive: true, since: 1, resumed: true })).toEqual([]);
  expect(fixture.wait('/d/_h', { recursive: true, since: 1, resumed: true })).toEqual([
    '1 /d/_h/x',
  ]);
});

test('a refresh matches neither a pending wait nor a window lookup', () => {
  const fixture = new TestStore();
  fixture.apply('PUT', '/k', { val: '1' });
  const waiting = fixture.wait('/k');
  fixture.apply('PUT', '/k', { refresh: true, expiration: 2_000_000_000n * S });
  expect([waiting, fixture.wait('/k', { since: 2 })]).toEqual([[], []]);
});

test('a wait for a future index ignores earlier changes', () => {
  const fixture = new TestStore();
  const received = fixture.wait('/k', { since: 3 });
  for (let i = 0; i < 4; i++) fixture.apply('PUT', '/k');
  expect(received).toEqual(['3 /k']);
});

test('the window holds the last 1,000 changes of the whole store', () => {
  const fixture = new TestStore();
  for (let i = 0; i < 1_002; i++) fixture.apply('PUT', i === 2 ? '/k' : '/other');
  expect(fixture.wait('/k', { since: 3 })).toEqual(['3 /k']);
  expect(fixture.wait('/k', { since: 2 })).toEqual([
    '401 the requested history has been cleared [3/2]',
  ]);
});

test('large values shorten the window', () => {
  const fixture = new TestStore();
  const val = 'x'.repeat(20 * 1024 * 1024);
  for (let i = 0; i < 3; i++) fixture.apply('PUT', `/${i}`, { val });
  expect(fixture.store.window.start).toBe(1);
  fixture.apply('PUT', '/4', { val });
  expect(fixture.store.window.start).toBe(2);
});

test('waits are woken when the state is replaced', () => {
  const fixture = new TestStore();
  const received = [fixture.wait('/a'), fixture.wait('/a/b', { recursive: true })];
  fixture.store.reset();
  fixture.store.restored();
  expect(received).toEqual([['again'], ['again']]);
  expect(fixture.store.waits.size).toBe(0);
});
