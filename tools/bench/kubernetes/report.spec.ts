import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { BEGIN, END, profileTable, publish, sizingTable } from './report.js';
import { ResultsFile, readResults } from './saved-results.js';

const [OURS, ETCD] = ['Conclave', 'etcd 3.7.0'];
const at = (x: number) => ({ x, nodes: 10, podBytes: 4_096 });

let directory: string;
let file: string;
beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'bench-kubernetes-'));
  file = path.join(directory, 'results.json');
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

function recordFills(system: string, pods: number, ...rates: number[]): void {
  const results = new ResultsFile(file);
  rates.forEach((perSecond, round) => {
    results.record('5k-nodes/fill', at(pods), system, round, { perSecond });
  });
}

function recordGrowth(): void {
  const results = new ResultsFile(file);
  for (const step of [1, 2, 4]) {
    const costs = { memoryMib: 300 + 50 * step, diskMb: 500 * step, restartSeconds: 1 + step / 2 };
    results.record('5k-nodes/growth', at(250_000 * step), OURS, 0, {
      ...costs,
      pageMs: 2,
      countMs: 1,
    });
  }
  results.record('5k-nodes/join', at(500_000), OURS, 0, { seconds: 10 });
}

const rows = (): string[] => profileTable(readResults(file), '5k-nodes').slice(4);

it('reports the median and range of each system and of the paired ratios', () => {
  recordFills(OURS, 100, 300, 100, 200);
  recordFills(ETCD, 100, 100, 50, 50);
  expect(rows()).toEqual([
    '| Creates per second | 200 (100 to 300) | 50.0 (50.0 to 100) | 3.00 (2.00 to 4.00) |',
  ]);
});

it('a new run replaces all rounds of its system, and keeps the other system only at the same size', () => {
  recordFills(OURS, 100, 300, 100, 200);
  recordFills(ETCD, 100, 100);
  recordFills(OURS, 100, 400);
  expect(rows()).toEqual(['| Creates per second | 400 | 100 | 4.00 |']);
  new ResultsFile(file).record('5k-nodes/list', at(100), OURS, 0, { seconds: 1 });
  recordFills(OURS, 200, 500);
  expect(rows()).toEqual(['| Creates per second | 500 |']);
});

it('derives the cost of a million pods from the measured sizes', () => {
  recordGrowth();
  expect(sizingTable(readResults(file), '5k-nodes').slice(-4)).toEqual([
    '| 1,000,000 | 500 | 2,000 | 3.00 |',
    '| **Each additional million** | 200 | 2,000 | 2.00 |',
    '',
    'A new member catches up in 20.0 s per million pods at rest.',
  ]);
});

it('publishes the tables, the linked plots and the sizing figures between the markers', () => {
  const pages = ['reference/benchmarks.md', 'guides/operators/sizing.md'];
  for (const page of pages) {
    const real = fs.readFileSync(path.join(__dirname, '../../../docs', page), 'utf8');
    expect(real).toContain(BEGIN);
    fs.mkdirSync(path.dirname(path.join(directory, page)), { recursive: true });
    fs.writeFileSync(path.join(directory, page), `before\n${BEGIN}\nold\n${END}\nafter\n`);
  }
  recordFills(OURS, 1_000_000, 300);
  recordGrowth();
  publish(readResults(file), directory);
  const [report, sizing] = pages.map((page) => fs.readFileSync(path.join(directory, page), 'utf8'));
  expect(report).toMatch(/^before\n[^]*\| Creates per second \| 300 \|[^]*\nafter\n$/);
  expect(sizing).toContain('Each additional million');
  const links = [...report!.matchAll(/\]\((.+\.svg)\)/g)].map(([, link]) => link!);
  expect(links).toHaveLength(5);
  for (const link of links) {
    expect(fs.readFileSync(path.join(directory, 'reference', link), 'utf8')).toContain('250,000');
  }
});
