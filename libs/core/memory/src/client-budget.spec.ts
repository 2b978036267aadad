import { type LogFields, NO_PROBE, type Probe, TABLE_LIMIT } from '@conclave/base';
import { type Charge, ClientBudget } from './client-budget.js';

const KIB = 1024;
const HEAP_BYTES = 100_000 * KIB;
const WATCH = '/etcdserverpb.Watch/Watch';
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';

class Bench {
  stateShare = 0;
  readonly evicted: string[] = [];
  readonly warnings: LogFields[] = [];
  readonly series: object[] = [];
  readonly budget: ClientBudget;

  constructor(totalBytes = Infinity) {
    const probe: Probe = {
      ...NO_PROBE,
      gauge: (_name, ratio, labels) => void this.series.push({ ratio, ...labels }),
      log: (_level, _text, fields = {}) => void this.warnings.push(fields),
    };
    const capacity = () => ({ heapBytes: HEAP_BYTES, totalBytes });
    const stateShare = (): number => this.stateShare;
    this.budget = new ClientBudget({ capacity, stateShare, streamBytes: 0, probe });
  }

  open(owner: string, method = WATCH, name = owner): Charge {
    return this.budget.charge(owner, method, { evict: () => void this.evicted.push(name) });
  }

  /** Adds watches of 1 KiB to each owner in turn, until all are refused. Returns their number. */
  leak(...owners: string[]): number {
    let count = 0;
    for (let left = owners.map((owner) => this.open(owner)); left.length > 0;) {
      left = left.filter((charge) => {
        if (!charge.admits()) return false;
        charge.add(KIB);
        return ++count < 1_000_000;
      });
    }
    return count;
  }
}

describe('ClientBudget', () => {
  afterEach(() => jest.restoreAllMocks());

  test('admits no more watches or streams than a Map can hold', () => {
    jest.replaceProperty(TABLE_LIMIT, 'entriesMax', 10);
    const bench = new Bench();
    const first = bench.open('a:1');
    for (const bytes of [KIB, KIB, KIB, -KIB]) first.add(bytes);
    expect(bench.leak('b:1', 'c:1')).toBe(8);
    expect(bench.budget.admits('d:1', KEEP_ALIVE)).toBe(true);
    first.release();
    expect(bench.leak('d:1')).toBe(2);
    const streams = Array.from({ length: 7 }, () => bench.open('e:1'));
    expect(bench.budget.admits('f:1', WATCH)).toBe(false);
    streams[0]?.release();
    expect(bench.budget.admits('f:1', WATCH)).toBe(true);
  });

  it('lets one client use nearly everything, and then refuses only its watches', () => {
    const bench = new Bench();
    bench.open('medium:1').add(1_000 * KIB);
    expect(bench.leak('large:1')).toBeCloseTo(96_000, -1);
    expect(bench.budget.usage).toEqual({
      ratio: expect.closeTo(1, 4),
      kind: 'watches',
      owner: 'large:1',
    });
    expect(bench.budget.admits('large:1', WATCH)).toBe(false);
    expect(bench.budget.admits('large:1', KEEP_ALIVE)).toBe(true);
    expect(bench.budget.admits('large', '')).toBe(true);
    expect(bench.budget.admits('medium:1', WATCH)).toBe(true);
  });

  it('admits small clients after many equal ones have filled it, up to a bound', () => {
    const bench = new Bench();
    bench.leak(...Array.from({ length: 200 }, (_, i) => `host:${i}`));
    bench.open('other:1').add(100 * KIB);
    expect(bench.budget.admits('operator', '')).toBe(true);
    bench.leak(...Array.from({ length: 200 }, (_, i) => `small:${i}`));
    expect(bench.budget.admits('operator', '')).toBe(false);
    expect(bench.budget.usage.ratio).toBeLessThan(1.04);
    bench.budget.poll(0);
    expect(bench.evicted).toEqual([]);
  });

  it('counts memory outside the heap against the total limit', () => {
    const bench = new Bench(2 * HEAP_BYTES);
    const connections = bench.open('host', '');
    connections.grow(0, 1.9 * HEAP_BYTES);
    expect(connections.admits()).toBe(true);
    connections.grow(0, 0.05 * HEAP_BYTES);
    expect(connections.admits()).toBe(false);
    expect(bench.budget.usage).toMatchObject({ kind: 'connections', owner: 'host' });
  });

  it("refuses a host's long polls before its connections", () => {
    const bench = new Bench();
    while (bench.budget.admits('host', WATCH)) {
      bench.open('host', '').grow(50 * KIB, 0);
      bench.open('host').grow(10 * KIB, 0);
    }
    expect(bench.budget.admits('host', '')).toBe(true);
  });

  it('releases a stream with its watches once, and shared bytes separately', () => {
    const bench = new Bench();
    const charge = bench.open('client:1');
    charge.grow(KIB, KIB);
    charge.add(KIB);
    charge.addShared(KIB);
    charge.release();
    charge.release();
    charge.add(-KIB);
    expect(bench.budget.usage.ratio).toBe(KIB / HEAP_BYTES);
    charge.addShared(-KIB);
    expect(bench.budget.usage.ratio).toBe(0);
  });

  it('evicts the newest streams of the largest client when the state has grown', () => {
    const bench = new Bench();
    for (const name of ['a', 'b', 'c', 'd'])
      bench.open('large:1', WATCH, name).add(0.2 * HEAP_BYTES);
    bench.open('small:1').add(0.05 * HEAP_BYTES);
    bench.stateShare = 0.2;
    bench.budget.poll(0);
    expect(bench.budget.admits('large:1', WATCH)).toBe(false);
    expect(bench.evicted).toEqual([]);
    bench.stateShare = 0.5;
    bench.budget.poll(1_000);
    expect(bench.evicted).toEqual(['d', 'c']);
    expect(bench.budget.admits('small:1', WATCH)).toBe(true);
  });

  it('blames and evicts a leak that is spread over connections, and closes no connection', () => {
    const bench = new Bench();
    bench.open('healthy', '').grow(0.05 * HEAP_BYTES, 0);
    bench.open('leaking', '').grow(0.03 * HEAP_BYTES, 0);
    for (let i = 0; i < 40; i++) bench.open(`leaking:${i}`).add(0.02 * HEAP_BYTES);
    bench.budget.poll(0);
    expect(bench.budget.usage.owner).toMatch(/^leaking/);
    bench.stateShare = 0.51;
    bench.budget.poll(1_000);
    expect(bench.evicted).toEqual(Array.from({ length: 20 }, (_, i) => `leaking:${i}`));
  });

  it('evicts the watches of equal hosts, but not their renewals or connections', () => {
    const bench = new Bench();
    for (let i = 0; i < 20; i++) {
      bench.open(`host${i}`, '', 'connection').grow(10 * KIB, 0);
      bench.open(`host${i}:1`, KEEP_ALIVE, 'renewal').grow(3 * KIB, 0);
      bench.open(`host${i}:1`, WATCH, 'watches').add(0.04 * HEAP_BYTES);
    }
    bench.stateShare = 0.5;
    bench.budget.poll(0);
    expect(bench.evicted).toEqual(Array.from({ length: 8 }, () => 'watches'));
  });

  it.each([
    [20, 'watches'],
    [1, 'connection'],
  ])('if the connections of %i hosts take the most, it evicts: %s', (hosts, expected) => {
    const bench = new Bench();
    for (let i = 0; i < 100; i++) {
      bench.open(`host${i % hosts}`, '', 'connection').grow(0.006 * HEAP_BYTES, 0);
      bench.open(`host${i % 20}:${i}`, WATCH, 'watches').add(0.002 * HEAP_BYTES);
    }
    bench.stateShare = 0.3;
    bench.budget.poll(0);
    expect(new Set(bench.evicted)).toEqual(new Set([expected]));
  });

  it('evicts leaked renewals first, even if they are spread over connections', () => {
    const bench = new Bench();
    bench.open('healthy:1').add(0.05 * HEAP_BYTES);
    for (let i = 0; i < 10; i++)
      bench.open(`leaking:${i}`, KEEP_ALIVE, 'renewal').grow(0.08 * HEAP_BYTES, 0);
    bench.stateShare = 0.3;
    bench.budget.poll(0);
    expect(bench.evicted).toEqual(['renewal', 'renewal']);
  });

  it('blames one large client rather than a proxy with many small ones', () => {
    const bench = new Bench();
    for (let i = 0; i < 200; i++) bench.open(`proxy:${i}`).add(0.0025 * HEAP_BYTES);
    bench.open('leaking:1').add(0.47 * HEAP_BYTES);
    expect(bench.budget.usage.owner).toBe('leaking:1');
  });

  it('retains a share for clients, however large the state is', () => {
    const bench = new Bench();
    bench.stateShare = 1.5;
    bench.budget.poll(0);
    expect(bench.leak('client:1')).toBeGreaterThan(7_000);
  });

  it('names a client only from half of the budget, and warns once a minute', () => {
    const bench = new Bench();
    bench.open('client:1').add(0.4 * HEAP_BYTES);
    bench.budget.poll(0);
    expect(bench.series).toMatchObject([{ budget: 'clients', kind: 'watches', owner: '' }]);
    expect(bench.warnings).toEqual([]);
    for (let nowMs = 1_000; nowMs <= 61_000; nowMs += 500) {
      bench.leak('client:1');
      bench.budget.poll(nowMs);
    }
    expect(bench.series).toHaveLength(62);
    expect(bench.series.at(-1)).toMatchObject({ owner: 'client:1' });
    const fields = { 'largest-client': 'client:1', 'refused-client': 'client:1', kind: 'watches' };
    expect(bench.warnings).toEqual([fields, fields]);
  });
});
