import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { CONTROL_PLANE } from './control-plane/report.js';
import { ROOT } from '../workspace/files.js';
import { FAILOVER } from './failover/report.js';
import { HOSTS } from './hosts/report.js';
import { KUBERNETES } from './kubernetes/report.js';
import { ORDINARY } from './ordinary.js';
import { DETAILS_PAGE, type Publication, RESULTS_FOLDER, SUMMARY_PAGE, publish } from './page.js';
import { RECOVERY, REPORT } from './report/tables.js';
import { type Point, readResults } from './results.js';
import { SERVICE } from './service/report.js';
import { STORM } from './storm/report.js';
import { WORKLOADS } from './workloads/report.js';

const PAGES = [DETAILS_PAGE, SUMMARY_PAGE, 'docs/guides/operators/sizing.md'];
const stored = (docs: string, name: string) =>
  readResults(path.join(docs, RESULTS_FOLDER, `${name}.json`));

let docs: string;
beforeEach(() => {
  docs = fs.mkdtempSync(path.join(os.tmpdir(), 'bench-docs-'));
  for (const page of PAGES) fs.cpSync(path.join(ROOT, page), path.join(docs, page));
});
afterEach(() => fs.rmSync(docs, { recursive: true }));

const PUBLICATIONS = [
  HOSTS,
  SERVICE,
  ORDINARY,
  WORKLOADS,
  CONTROL_PLANE,
  REPORT,
  RECOVERY,
  KUBERNETES,
  FAILOVER,
  STORM,
] as Publication<Point>[];

test.each(PUBLICATIONS)('the manual shows the results in $name.json', (publication) => {
  const results = stored(ROOT, publication.name);
  publish(publication, results, docs);
  const plots = Object.keys(publication.plots?.(results) ?? {});
  for (const file of [...PAGES, ...plots.map((name) => `${RESULTS_FOLDER}/${name}`)]) {
    const read = (folder: string): string => fs.readFileSync(path.join(folder, file), 'utf8');
    expect(read(docs)).toBe(read(ROOT));
  }
});

test('publishing a scenario again replaces only that scenario', () => {
  const before = stored(ROOT, REPORT.name);
  publish(REPORT, before, docs);
  const again = { 'put-1': [{ x: null, runs: { Conclave: [{ perSecond: 7 }] } }] };
  publish(REPORT, { ...before, scenarios: again }, docs);
  expect(stored(docs, REPORT.name).scenarios).toEqual({ ...before.scenarios, ...again });
  const page = fs.readFileSync(path.join(docs, PAGES[0]!), 'utf8');
  expect(page).toContain('| Put throughput, 1 client | 7/s |  |  |  |');
});

test('results of another version replace all scenarios and the label', () => {
  const before = stored(ROOT, REPORT.name);
  publish(REPORT, before, docs);
  const scenarios = { 'put-1': [{ x: null, runs: { Conclave: [{ perSecond: 7 }] } }] };
  publish(REPORT, { machine: { ...before.machine, conclave: '9.9.9' }, scenarios }, docs);
  expect(stored(docs, REPORT.name).scenarios).toEqual(scenarios);
  expect(fs.readFileSync(path.join(docs, PAGES[0]!), 'utf8')).toContain('Conclave 9.9.9 on');
});

test('a page without the marker is an error', () => {
  fs.writeFileSync(path.join(docs, PAGES[0]!), '# Benchmarks\n');
  expect(() => publish(REPORT, stored(docs, REPORT.name), docs)).toThrow('marker report');
});
