'use strict';
const { baselineTable } = require('./baseline.cjs');
const { BEGIN, END, putPart, writePart, writePlots } = require('./page.cjs');
const { merge, textOf } = require('./results.cjs');
const { ROWS } = require('./rows.cjs');
const { GATEWAY, OURS, SCENARIOS, baselineOf } = require('./scenarios.cjs');

const [OLD, NEW] = ['etcd 3.4.23', 'etcd 3.10.0'];
const rates = (...all) => all.map((perSecond) => ({ perSecond }));
const load = (perSecond, memberCpu) => ({
  ...{ perSecond, memberCpu, p50: 1, p99: 2, p999: 30.04, cpu: 2.5, memoryMib: 120, failed: 0 },
});
const results = {
  machine: { cpus: 2, model: 'EPYC', memoryGib: 24, node: '20.1.0' },
  scenarios: {
    'put-100': [
      {
        x: null,
        runs: { [OURS]: rates(300, 100, 200), [OLD]: rates(9, 9, 9), [NEW]: rates(100, 50, 50) },
      },
    ],
    'put-1': [{ x: null, runs: { [OURS]: rates(100), [OLD]: rates(90), [NEW]: rates(100) } }],
    'get-1000': [
      {
        x: null,
        runs: { [OURS]: [load(9_000, 2)], [GATEWAY]: [load(9_000, 0.6)], [NEW]: [load(3_000, 5)] },
      },
    ],
    keys: [
      { x: 1_000, runs: { [OURS]: [{ cpu: 1 }], [NEW]: [{ cpu: 3 }] } },
      { x: 1_000_000, runs: { [OURS]: [{ cpu: 1.5 }], [NEW]: [{ cpu: 3.5 }] } },
    ],
  },
};
const linesWith = (lines, text) => lines.filter((line) => line.includes(text));

describe('report page', () => {
  const part = writePart(results);

  it('compares with the newest etcd, by the median of paired runs', () => {
    expect(linesWith(part, '| Measurement |')).toEqual([
      `| Measurement | Conclave | ${NEW} | ${OLD} | Conclave / ${NEW} | Better |`,
    ]);
    expect(linesWith(part, 'Put throughput, 100 clients')).toEqual([
      '| Put throughput, 100 clients | 200/s | 50/s | 9/s | 3.00 (2.00 to 4.00) | Conclave |',
    ]);
  });

  it('treats a lower cost as better', () => {
    expect(linesWith(part, 'Member CPU per 100,000 gateway gets')).toEqual([
      '| Member CPU per 100,000 gateway gets | 0.60 s | 5.00 s |  | 0.12 (0.12 to 0.12) | Conclave |',
    ]);
  });

  it('marks the rows that etcd wins, and names no winner if the runs disagree', () => {
    const winnerOf = (...ours) => {
      const runs = { [OURS]: rates(...ours), [NEW]: rates(100, 100) };
      const lines = writePart({ ...results, scenarios: { 'put-1': [{ x: null, runs }] } });
      return lines.at(-1).split('|').at(-2).trim();
    };
    expect([winnerOf(80, 90), winnerOf(90, 130)]).toEqual(['**etcd**', 'within noise']);
  });

  it('lists the cost of each load for each system', () => {
    expect(linesWith(part, '| 30.0 |')).toEqual([
      '| get, 1,000 clients | Conclave | 1.00 | 2.00 | 30.0 | 2.50 | 120 |',
      '|  | Conclave, gateway | 1.00 | 2.00 | 30.0 | 2.50 | 120 |',
      `|  | ${NEW} | 1.00 | 2.00 | 30.0 | 2.50 | 120 |`,
    ]);
  });

  it('renders one plot per measured curve', () => {
    const plots = writePlots(results);
    expect(Object.keys(plots)).toEqual(['keys.svg']);
    expect(linesWith(part, '.svg')).toEqual([expect.stringContaining('(benchmarks/keys.svg)')]);
    const texts = [...plots['keys.svg'].matchAll(/<text [^>]*>([^<]*)<\/text>/g)].map(
      (one) => one[1],
    );
    expect(texts).toEqual(expect.arrayContaining(['1,000', '1,000,000', OURS, NEW]));
  });

  it('preserves the rest of the page', () => {
    const page = `# Benchmarks\n${BEGIN}\nold\n${END}\nby hand\n`;
    const written = putPart(page, ['new']);
    expect(written).toBe(`# Benchmarks\n${BEGIN}\n\nnew\n\n${END}\nby hand\n`);
    expect(putPart(written, ['new'])).toBe(written);
    expect(() => putPart('# Benchmarks\n', ['new'])).toThrow('no report marker');
  });
});

it('labels the results of a quick run and names no winner for them', () => {
  const quick = ([id, points]) => [id, points.map((point) => ({ ...point, isQuick: true }))];
  const scenarios = Object.fromEntries(Object.entries(results.scenarios).map(quick));
  const mixed = merge(results, {
    scenarios: { ...scenarios, 'put-100': results.scenarios['put-100'] },
  });
  const part = writePart(mixed);
  expect(linesWith(part, 'Put throughput, 100 clients')).toEqual([
    expect.stringMatching(/Conclave \|$/),
  ]);
  expect(linesWith(part, 'Put throughput, 1 client (quick run)')).toEqual([
    expect.stringMatching(/\| {2}\|$/),
  ]);
  expect(linesWith(part, '| get, 1,000 clients (quick run) |')).toHaveLength(1);
  expect(linesWith(part, 'keys.svg')).toEqual([expect.stringContaining('(quick run)')]);
  expect(writePlots(mixed)['keys.svg']).toContain('(quick run)');
});

it('measuring a scenario again replaces only that scenario', () => {
  const again = { machine: results.machine, scenarios: { 'put-1': [{ x: null, runs: {} }] } };
  const merged = merge(results, again);
  expect(merged.scenarios['put-1']).toBe(again.scenarios['put-1']);
  expect(merged.scenarios.keys).toBe(results.scenarios.keys);
});

it('results are stored as JSON with one line per scenario', () => {
  expect(JSON.parse(textOf(results))).toEqual(results);
  expect(textOf(results).split('\n')).toHaveLength(Object.keys(results.scenarios).length + 3);
});

it('every row has a scenario that measures its system', () => {
  for (const { scenario, system } of ROWS) {
    expect(SCENARIOS.find(({ id }) => id === scenario)?.systems).toContain(system);
  }
  expect(new Set(ROWS.map(({ id }) => id)).size).toBe(ROWS.length);
});

it('compares with a baseline build so that a higher ratio is better for rates and costs', () => {
  const runs = {
    [OURS]: [load(9_000, 2)],
    [baselineOf(OURS)]: [load(10_000, 2)],
    [GATEWAY]: [load(8_000, 0.5)],
    [baselineOf(GATEWAY)]: [load(4_000, 1)],
  };
  expect(baselineTable({ scenarios: { 'get-1000': [{ x: null, runs }] } }).slice(2)).toEqual([
    '| Get throughput, 1,000 clients | 9000 /s | 10000 /s | 0.90 (0.90 to 0.90) |',
    '| Get throughput, 1,000 clients, through a gateway | 8000 /s | 4000 /s | 2.00 (2.00 to 2.00) |',
    '| Member CPU per 100,000 gateway gets | 0.5 s | 1 s | 2.00 (2.00 to 2.00) |',
  ]);
});
