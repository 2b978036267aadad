/**
 * The benchmark report measures real servers, and preserves the rest of the page that it updates.
 */
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPO_ROOT } from '../testing/paths.js';
import { run } from '../testing/process.js';

const MAIN = join(REPO_ROOT, 'tools/bench/main.mjs');

describe('bench report', () => {
  let docs: string;
  beforeEach(() => (docs = mkdtempSync(join(tmpdir(), 'bench-report-'))));
  afterEach(() => rmSync(docs, { recursive: true, force: true }));

  it('measures one row against etcd, writes it, and writes it again without measuring', async () => {
    const page = join(docs, 'benchmarks.md');
    const [, marks] = /(<!-- report: [\s\S]*?-->)/.exec(
      readFileSync(join(REPO_ROOT, 'docs/reference/benchmarks.md'), 'utf8'),
    ) as unknown as [string, string];
    writeFileSync(page, `# Title\n${marks}\n<!-- end of report -->\nby hand\n`);
    const report = async (...flags: string[]): Promise<void> => {
      const result = await run(process.execPath, [MAIN, 'report', '--docs', docs, ...flags]);
      expect(result).toMatchObject({ code: 0, stderr: '' });
    };
    await report('--quick', '--only', 'put-100');
    const written = readFileSync(page, 'utf8');
    expect(written).toMatch(/^# Title\n[\s\S]*\nby hand\n$/);
    expect(written).toMatch(
      /^\| Put throughput, 100 clients \(quick run\) \| [\d,]+\/s \| [\d,]+\/s \| \d+\.\d\d \(/m,
    );
    expect(readdirSync(join(docs, 'benchmarks'))).toEqual(['results.json']);

    writeFileSync(page, written.replaceAll('Put throughput, 100 clients', 'lost'));
    await report('--from', join(docs, 'benchmarks/results.json'));
    expect(readFileSync(page, 'utf8')).toBe(written);
  }, 60_000);
});
