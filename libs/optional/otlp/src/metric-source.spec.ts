import { METRIC_CATALOGUE, counter, gauge, histogram } from '@conclave/base';
import { MetricRegistry } from '@conclave/telemetry';
import { AggregationTemporality } from '@opentelemetry/sdk-metrics';
import { MetricSource, unitOf } from './metric-source.js';
import { ExportMonitor, monitorExports } from './span-batches.js';

function registry(): MetricRegistry {
  return new MetricRegistry([
    counter('t_done_total', 'Done.', { how: null }),
    gauge('t_size_bytes', 'Size.'),
    histogram('t_wait_seconds', 'Wait.', [1, 2]),
  ]);
}

test('counters, gauges and histograms keep name, labels, buckets and values', async () => {
  const own = registry();
  own.series('t_done_total', { how: 'well' })?.add(3);
  own.series('t_size_bytes', undefined)?.set(7);
  for (const seconds of [0.5, 1.5, 1.7, 9])
    own.series('t_wait_seconds', undefined)?.observe(seconds);
  const source = new MetricSource(
    () => own.readings(),
    () => 1_500,
  );
  const { resourceMetrics } = await source.collect();
  const metrics = resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  const of = (name: string): unknown => metrics.find((m) => m.descriptor.name === name);
  const time = { startTime: [1, 5e8], endTime: [1, 5e8] };
  expect(of('t_done_total')).toMatchObject({
    isMonotonic: true,
    dataPoints: [{ ...time, attributes: { how: 'well' }, value: 3 }],
  });
  expect(of('t_size_bytes')).toMatchObject({
    descriptor: { unit: 'By', description: 'Size.' },
    dataPoints: [{ attributes: {}, value: 7 }],
  });
  expect(of('t_wait_seconds')).toMatchObject({
    descriptor: { unit: 's' },
    dataPoints: [
      { value: { count: 4, sum: 12.7, buckets: { boundaries: [1, 2], counts: [1, 2, 1] } } },
    ],
  });
});

test('with delta temporality, counters and histograms report the growth since the last export', async () => {
  const own = registry();
  let nowMs = 1_000;
  const source = new MetricSource(
    () => own.readings(),
    () => nowMs,
    'delta',
  );
  const collected = async (): Promise<unknown[]> => {
    const { resourceMetrics } = await source.collect();
    const metrics = resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
    return metrics.filter((metric) => metric.descriptor.name.startsWith('t_'));
  };
  own.series('t_done_total', { how: 'well' })?.add(3);
  own.series('t_size_bytes', undefined)?.set(7);
  own.series('t_wait_seconds', undefined)?.observe(0.5);
  nowMs = 2_000;
  await collected();
  own.series('t_done_total', { how: 'well' })?.add(2);
  own.series('t_wait_seconds', undefined)?.observe(5);
  nowMs = 3_000;
  const time = { startTime: [2, 0], endTime: [3, 0] };
  expect(await collected()).toMatchObject([
    {
      aggregationTemporality: AggregationTemporality.DELTA,
      isMonotonic: true,
      dataPoints: [{ ...time, value: 2 }],
    },
    { dataPoints: [{ value: 7 }] },
    {
      aggregationTemporality: AggregationTemporality.DELTA,
      dataPoints: [{ ...time, value: { count: 1, sum: 5, buckets: { counts: [0, 0, 1] } } }],
    },
  ]);
});

/** Returns the name that Prometheus's OTLP receiver gives a metric by default. */
function translated(name: string, unit: string, isGauge: boolean, isMonotonic: boolean): string {
  const words = name.split('_');
  const units: Record<string, string> = { s: 'seconds', ms: 'milliseconds', By: 'bytes' };
  const word = units[unit];
  if (word !== undefined && !words.includes(word)) words.push(word);
  if (isGauge && unit === '1') words.push('ratio');
  if (!isMonotonic) return words.join('_');
  return [...words.filter((part) => part !== 'total'), 'total'].join('_');
}

test('every metric keeps its name in the default translation of Prometheus', async () => {
  const readings = METRIC_CATALOGUE.map((spec) => ({ spec, points: [] }));
  const source = new MetricSource(() => readings, Date.now);
  const { resourceMetrics } = await source.collect();
  const metrics = resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  const kinds = new Map<string, string>(METRIC_CATALOGUE.map(({ name, type }) => [name, type]));
  for (const metric of metrics) {
    const { name, unit } = metric.descriptor;
    const isMonotonic = 'isMonotonic' in metric && metric.isMonotonic === true;
    expect(translated(name, unit, kinds.get(name) === 'gauge', isMonotonic)).toBe(name);
  }
  expect(metrics.length).toBe(METRIC_CATALOGUE.length);
});

test.each([
  ['etcd_network_peer_sent_bytes_total', 'By'],
  ['process_cpu_seconds_total', 's'],
  ['etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds', 'ms'],
  ['etcd_server_has_leader', ''],
])('the unit of %s is %s', (name, unit) => {
  expect(unitOf(name)).toBe(unit);
});

test('counts every export, and logs once when exports fail and once when they recover', () => {
  const lines: string[] = [];
  const counts: Record<string, number> = {};
  const watch = new ExportMonitor(
    {
      count: (_name, by = 1, labels = {}) => {
        const result = labels['result'] as string;
        counts[result] = (counts[result] ?? 0) + by;
      },
      gauge: () => undefined,
      observe: () => undefined,
      log: (level, message) => void lines.push(`${level} ${message.slice(0, 20)}`),
    },
    'traces',
  );
  const results = [1, 1, 0, 0, 1];
  let callbacks = 0;
  const exporter = monitorExports(
    {
      export: (_batch: number, done: (result: { code: number }) => void) =>
        done({ code: results.shift() as number }),
    },
    watch,
  );
  for (let i = 0; i < 5; i++) exporter.export(i, () => void callbacks++);
  expect(callbacks).toBe(5);
  expect(lines).toEqual([
    'warn OTLP export failed; ',
    'info OTLP export recovere',
    'warn OTLP export failed; ',
  ]);
  expect(counts).toEqual({ success: 2, failure: 3 });
});
