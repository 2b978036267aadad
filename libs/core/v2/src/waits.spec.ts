import { V2Request } from '@conclave/wire';
import { type V2Event, V2Fault, V2Store } from './index.js';

const S = 1_000_000_000n;

class Bench {
  readonly store = new V2Store();

  ask(method: string, path: string, fields: Partial<V2Request> = {}): void {
    this.store.change(V2Request.create({ method, path, ...fields }));
  }

  /** Starts a wait and returns the list that receives its result. */
  wait(path: string, fields: Partial<V2Request> = {}): string[] {
    const told: string[] = [];
    const query = this.store.queryOf(V2Request.create({ path, ...fields }));
    const found = this.store.history.find(query);
    const tell = (event: V2Event | null): void => {
      told.push(event === null ? 'again' : `${event.index} ${event.path}`);
    };
    if (found instanceof V2Fault) told.push(`${found.code} ${found.cause}`);
    else if (found === null) this.store.waits.park(query, tell);
    else tell(found);
    return told;
  }
}

test('a wait fires once for its key, or for any descendant if it is recursive', () => {
  const bench = new Bench();
  const key = bench.wait('/a/b');
  const dir = bench.wait('/a');
  const below = bench.wait('/a', { recursive: true });
  const all = bench.wait('/', { recursive: true });
  bench.ask('PUT', '/ab/b');
  bench.ask('PUT', '/a/b');
  bench.ask('PUT', '/a/b');
  expect([key, dir, below, all]).toEqual([['2 /a/b'], [], ['2 /a/b'], ['1 /ab/b']]);
  expect(bench.store.waits.size).toBe(1);
});

test('deleting a directory notifies waits on nodes that existed in it', () => {
  const bench = new Bench();
  bench.ask('PUT', '/a/b/c');
  const inside = ['/a/b', '/a/b/c'].map((path) => bench.wait(path));
  const others = ['/a/b/none', '/ab', '/a/bc'].map((path) => bench.wait(path));
  bench.ask('DELETE', '/a', { recursive: true });
  expect(inside).toEqual([['2 /a'], ['2 /a']]);
  expect(others).toEqual([[], [], []]);
  expect(bench.wait('/a/b/c', { since: 2 })).toEqual(['2 /a']);
  expect(bench.wait('/ab', { since: 2 })).toEqual([]);
});

test('hidden keys match direct waits, and history lookups that are not resumed', () => {
  const bench = new Bench();
  const above = bench.wait('/d', { recursive: true });
  const at = bench.wait('/d/_h', { recursive: true });
  bench.ask('PUT', '/d/_h/x');
  expect([above, at]).toEqual([[], ['1 /d/_h/x']]);
  expect(bench.wait('/d', { recursive: true, since: 1 })).toEqual(['1 /d/_h/x']);
  expect(bench.wait('/d', { recursive: true, since: 1, resumed: true })).toEqual([]);
  expect(bench.wait('/d/_h', { recursive: true, since: 1, resumed: true })).toEqual(['1 /d/_h/x']);
});

test('a refresh matches neither a pending wait nor a history lookup', () => {
  const bench = new Bench();
  bench.ask('PUT', '/k', { val: '1' });
  const waiting = bench.wait('/k');
  bench.ask('PUT', '/k', { refresh: true, expiration: 2_000_000_000n * S });
  expect([waiting, bench.wait('/k', { since: 2 })]).toEqual([[], []]);
});

test('a wait for a future index ignores earlier changes', () => {
  const bench = new Bench();
  const told = bench.wait('/k', { since: 3 });
  for (let i = 0; i < 4; i++) bench.ask('PUT', '/k');
  expect(told).toEqual(['3 /k']);
});

test('the history holds the last 1,000 changes of the whole store', () => {
  const bench = new Bench();
  for (let i = 0; i < 1_002; i++) bench.ask('PUT', i === 2 ? '/k' : '/other');
  expect(bench.wait('/k', { since: 3 })).toEqual(['3 /k']);
  expect(bench.wait('/k', { since: 2 })).toEqual([
    '401 the requested history has been cleared [3/2]',
  ]);
});

test('large values shorten the history', () => {
  const bench = new Bench();
  const val = 'x'.repeat(20 * 1024 * 1024);
  for (let i = 0; i < 3; i++) bench.ask('PUT', `/${i}`, { val });
  expect(bench.store.history.start).toBe(1);
  bench.ask('PUT', '/4', { val });
  expect(bench.store.history.start).toBe(2);
});

test('waits are woken when the state is replaced', () => {
  const bench = new Bench();
  const told = [bench.wait('/a'), bench.wait('/a/b', { recursive: true })];
  bench.store.reset();
  bench.store.restored();
  expect(told).toEqual([['again'], ['again']]);
  expect(bench.store.waits.size).toBe(0);
});
