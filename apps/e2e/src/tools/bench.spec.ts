/** Runs the load generator against etcd, and the report against etcd and Conclave. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { etcdctl } from '../testing/cluster/cluster.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';
import { REPO_ROOT } from '../testing/paths.js';
import { run, tool } from '../testing/process.js';

async function bench(line: string): Promise<string> {
  const args = [...tool('bench/main.ts'), ...line.split(' ')];
  const result = await run(process.execPath, args, { timeoutMs: 150_000 });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  return result.stdout;
}

describe('load on a running etcd', () => {
  let etcd: ReferenceEtcd;
  beforeAll(async () => (etcd = await ReferenceEtcd.start()));
  afterAll(() => etcd.stop());

  const load = (command: string): Promise<string> =>
    bench(`${command} --endpoints=${etcd.endpoint} --clients=20 --keys=500 --seconds=0.2`);

  it('writes every key once before gets, with a value of the requested size', async () => {
    expect(await load('get --val-size=99')).toMatch(/failedPart 0\n$/);
    const { kvs } = await etcd.client.range({ key: Buffer.from('0'), rangeEnd: Buffer.from(':') });
    expect(kvs.map((kv) => [Buffer.from(kv.key).toString(), kv.value.length, kv.version])).toEqual(
      Array.from({ length: 500 }, (_, i) => [String(i).padStart(8, '0'), 99, 1]),
    );
  });

  it('sends requests as an authenticated user', async () => {
    for (const step of ['user add root:x', 'user grant-role root root', 'auth enable']) {
      expect(await etcdctl(etcd.endpoint, step.split(' '))).toMatchObject({ code: 0 });
    }
    expect(await load('get --user=root:x')).toMatch(/failedPart 0\n$/);
  });
});

exhaustiveOnly(describe)('report', () => {
  let docs: string;
  beforeEach(() => (docs = mkdtempSync(join(tmpdir(), 'bench-report-'))));
  afterEach(() => rmSync(docs, { recursive: true, force: true }));

  it('measures rows against etcd, and publishes the saved results', async () => {
    const page = join(docs, 'tools/bench/RESULTS.md');
    cpSync(join(REPO_ROOT, 'tools/bench/RESULTS.md'), page);
    const json = join(docs, 'results.json');
    const printed = await bench(`report --quick --only=put-100,deletes --json=${json}`);
    const row = /^\| Put throughput, 100 clients \| [\d,]+\/s \| [\d,]+\/s \| \d+\.\d\d .*$/m;
    expect(printed).toMatch(row);
    await bench(`report --from=${json} --root=${docs}`);
    expect(readFileSync(page, 'utf8')).toContain(row.exec(printed)?.[0]);
  });
});
