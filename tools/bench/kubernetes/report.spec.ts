import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ResultsFile, readResults } from '../results.js';
import { type SizedPoint, profileTable, sizingTable } from './report.js';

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
  const results = new ResultsFile<SizedPoint>(file);
  rates.forEach((perSecond) => {
    results.record('5k-nodes/fill', at(pods), system, { perSecond });
  });
}

function recordGrowth(): void {
  const results = new ResultsFile<SizedPoint>(file);
  for (const step of [1, 2, 4]) {
    const costs = { memoryMib: 300 + 50 * step, diskMb: 500 * step, restartSeconds: 1 + step / 2 };
    results.record(
      '5k-nodes/growth',
      at(250_000 * step),
      OURS,
      {
        ...costs,
        pageMs: 2,
        countMs: 1,
      },
      true,
    );
  }
  results.record('5k-nodes/join', at(500_000), OURS, { seconds: 10 });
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
  new ResultsFile<SizedPoint>(file).record('5k-nodes/list', at(100), OURS, { seconds: 1 });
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

it('reports the CPU time of bulk reads, with a main thread only for Conclave', () => {
  recordFills(OURS, 100, 300);
  const results = new ResultsFile<SizedPoint>(file);
  results.record('5k-nodes/stream', at(100), OURS, {
    cpuSeconds: 4,
    mainThreadSeconds: 1,
    clientSeconds: 2,
  });
  results.record('5k-nodes/stream', at(100), ETCD, {
    cpuSeconds: 3,
    mainThreadSeconds: null,
    clientSeconds: 5,
  });
  expect(rows().at(-1)).toBe('| RangeStream | 4.00 | 1.00 | 2.00 | 3.00 | 5.00 |');
});
