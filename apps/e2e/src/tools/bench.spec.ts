/** Runs the load generator against etcd, and checks its report against the server's state. */
import { join } from 'node:path';
import { etcdctl } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { run } from '../testing/process.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';

const MAIN = join(REPO_ROOT, 'tools/bench/main.mjs');

interface Report {
  readonly systems: readonly {
    readonly version: string;
    readonly requests: number;
    readonly failed: number;
    readonly serverCpuSecondsPer100k: number | null;
    readonly verified: { readonly acknowledged: number; readonly found: number } | null;
    readonly rounds: readonly { readonly ok: number }[];
  }[];
  readonly ratio: { readonly ratios: readonly number[] } | null;
}

describe('bench against etcd', () => {
  let etcd: ReferenceEtcd;
  beforeAll(async () => (etcd = await ReferenceEtcd.start()), 30_000);
  afterAll(() => etcd.stop());

  const bench = async (verb: string, ...flags: string[]): Promise<Report> => {
    const load = ['--clients', '20', '--conns', '4', '--total', '500', '--warmup', '0'];
    const keys = ['--keys', '500', '--sequential', '--json'];
    const result = await run(process.execPath, [MAIN, verb, ...load, ...keys, ...flags]);
    expect(result).toMatchObject({ code: 0, stderr: '' });
    return JSON.parse(result.stdout) as Report;
  };
  const all = { key: Buffer.from('0'), rangeEnd: Buffer.from(':') };

  it('puts every key once, with a value of the requested size', async () => {
    const before = (await etcd.client.range(all)).header?.revision ?? 0;
    const pid = String(etcd.process.pid);
    const report = await bench(
      'put',
      '--endpoints',
      etcd.endpoint,
      '--val-size',
      '99',
      '--pid',
      pid,
    );
    const system = report.systems[0];
    expect(system?.version).toMatch(/^3\.\d+\.\d+$/);
    expect(system).toMatchObject({ requests: 500, failed: 0 });
    expect(system?.verified).toMatchObject({ acknowledged: 500, found: 500 });
    expect(system?.serverCpuSecondsPer100k).not.toBeNull();
    const found = await etcd.client.range(all);
    expect(found.header?.revision).toBe(before + 500);
    expect(found.kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(
      Array.from({ length: 500 }, (_, i) => String(i).padStart(8, '0')),
    );
    expect(new Set(found.kvs.map(({ value }) => value.length))).toEqual(new Set([99]));
    expect(new Set(found.kvs.map(({ version }) => version))).toEqual(new Set([1]));
  }, 30_000);

  it('writes every key, and deletes each by a transaction of its own', async () => {
    const before = (await etcd.client.range(all)).header?.revision ?? 0;
    const { systems } = await bench('delete', '--endpoints', etcd.endpoint);
    expect(systems[0]).toMatchObject({ requests: 500, failed: 0 });
    const after = await etcd.client.range(all);
    expect(after).toMatchObject({ kvs: [], header: { revision: before + 1_000 } });
  }, 60_000);

  it('compares two endpoints in alternating rounds of transactions and of gets', async () => {
    for (const [verb, writes] of [
      ['txn', 1],
      ['get', 0],
    ] as const) {
      const before = (await etcd.client.range(all)).header?.revision ?? 0;
      const pair = ['--compare', etcd.endpoint, '--with', etcd.endpoint, '--rounds', '2'];
      const report = await bench(verb, ...pair, '--no-fill');
      expect(report.ratio?.ratios).toHaveLength(2);
      const oks = report.systems.map(({ rounds }) => rounds.map(({ ok }) => ok));
      expect(oks).toEqual([
        [500, 500],
        [500, 500],
      ]);
      const after = (await etcd.client.range(all)).header?.revision;
      expect(after).toBe(before + 4 * 500 * writes);
    }
  }, 60_000);

  it('sends requests as an authenticated user', async () => {
    const steps = ['user add root:x', 'user grant-role root root', 'auth enable'];
    for (const step of steps) {
      expect(await etcdctl(etcd.endpoint, step.split(' '))).toMatchObject({ code: 0 });
    }
    const report = await bench('put', '--endpoints', etcd.endpoint, '--user', 'root:x');
    expect(report.systems[0]).toMatchObject({ requests: 500, failed: 0 });
  }, 30_000);
});
