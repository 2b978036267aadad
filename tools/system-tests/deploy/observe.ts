/**
 * Tests the `observe` profile with real containers: spans and metrics arrive, all targets are scraped, no
 * alert fires, and every dashboard query returns data. A service whose image has not been pulled is skipped.
 */
import * as assert from 'node:assert/strict';
import { ROOT, readJson } from '../../workspace/files.js';
import { NODES, type Project, docker, until } from './engine.js';

export const PASSWORD = 'deployment-test';
export const TELEMETRY_VARIABLES = {
  OTEL_SDK_DISABLED: 'false',
  OTEL_TRACES_SAMPLER_ARG: '0.2',
  OTEL_METRIC_EXPORT_INTERVAL: '5000',
};

const PAGE = 'deploy/observe/grafana/dashboards/conclave.json';
/** Grafana substitutes its own interval for this variable. */
const RATE_INTERVAL = '1m';
/** Counters that stay absent until a first event of their kind. */
const MAY_BE_EMPTY = new Set(['Calls that failed']);
/** Metrics that exist only if a quota or continuous backup is configured. */
const OPTIONAL_METRICS = /conclave_(quota|archive)_/;

type Health = { health: string; lastError: string };

/** The check of each service. `started` lists the services that run. */
export const OBSERVERS: Record<string, (project: Project, started: string[]) => Promise<string>> = {
  'otel-collector': collector,
  prometheus,
  grafana,
};

/** Starts the services whose images are available, and returns their names. */
export async function startObservers(project: Project): Promise<string[]> {
  const config = JSON.parse(await project.compose('--profile=observe', 'config', '--format=json'));
  const started: string[] = [];
  for (const service of Object.keys(OBSERVERS)) {
    const { image } = config.services[service];
    if ((await docker('image', 'ls', '--quiet', image)) !== '') started.push(service);
  }
  const flags = started.includes('prometheus') ? [] : ['--no-deps'];
  if (started.length > 0) await project.up(...flags, ...started);
  return started;
}

/** Checks that the collector accepted spans and metrics from every process, and rejected none. */
async function collector(project: Project): Promise<string> {
  const [spans, points, ...rejected] = await until(
    'spans and metrics at the collector',
    90,
    async () => {
      const text = await project.fetch('node1', 'http://otel-collector:8888/metrics');
      const totals = ['accepted_spans', 'accepted_metric_points', 'refused_', 'failed_'].map(
        (name) => {
          const samples = text.matchAll(new RegExp(`^otelcol_receiver_${name}.* (\\S+)$`, 'gm'));
          return [...samples].reduce((total, [, value]) => total + Number(value), 0);
        },
      );
      return totals[0]! > 0 && totals[1]! > 0 && totals;
    },
  );
  assert.deepEqual(
    rejected,
    [0, 0],
    `the collector refused or failed ${rejected.join(' and ')} items`,
  );
  await until('metrics of every process at the collector', 90, async () => {
    const text = await project.fetch('node1', 'http://otel-collector:9464/metrics');
    for (const name of [...NODES, 'gateway1', 'gateway2']) {
      assert.ok(text.includes(`service_instance_id="${name}"`), `no data from ${name}`);
    }
    return /^etcd_server_has_leader\{/m.test(text);
  });
  return `${spans} spans, ${points} metric points so far`;
}

/** Checks that all targets are up, all rules evaluate, no alert fires, and no query is empty. */
async function prometheus({ env }: Project, started: string[]): Promise<string> {
  const api = async <T>(route: string): Promise<T> => {
    const response = await fetch(`http://127.0.0.1:${env['PROMETHEUS_PORT']}/api/v1/${route}`);
    const body = (await response.json()) as { status: string; data: T };
    assert.equal(body.status, 'success', `${route}: ${JSON.stringify(body)}`);
    return body.data;
  };
  const allHealthy = <T extends Health>(items: T[], health: string): T[] | false => {
    for (const item of items) assert.equal(item.health, health, JSON.stringify(item));
    return items.length > 0 && items;
  };
  const targets = await until('all targets are up', 90, async () => {
    const all = await api<{ activeTargets: (Health & { labels: { job: string } })[] }>('targets');
    const isExpected = (job: string): boolean => job !== 'otel-collector' || started.includes(job);
    return allHealthy(
      all.activeTargets.filter(({ labels }) => isExpected(labels.job)),
      'up',
    );
  });
  const rules = await until('all rules were evaluated', 90, async () => {
    const all = await api<{ groups: { rules: (Health & { name: string; state: string })[] }[] }>(
      'rules',
    );
    return allHealthy(
      all.groups.flatMap((group) => group.rules),
      'ok',
    );
  });
  for (const { name, state } of rules) assert.notEqual(state, 'firing', `${name} fires`);
  const { panels } = readJson<{ panels: { title: string; targets?: { expr: string }[] }[] }>(
    ROOT,
    PAGE,
  );
  const queries = panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => ({ title, expr })),
  );
  await until('every query of the dashboard returns data', 150, async () => {
    for (const { title, expr } of queries) {
      const query = encodeURIComponent(expr.replaceAll('$__rate_interval', RATE_INTERVAL));
      const { result } = await api<{ result: unknown[] }>(`query?query=${query}`);
      const mayBeEmpty = MAY_BE_EMPTY.has(title) || OPTIONAL_METRICS.test(expr);
      assert.ok(result.length > 0 || mayBeEmpty, `no data for ${title}: ${expr}`);
    }
  });
  return `${targets.length} targets up, ${rules.length} rules quiet, ${queries.length} dashboard queries with data`;
}

/** Checks that the dashboard exists and that its data source responds. */
async function grafana({ env }: Project): Promise<string> {
  const headers = { authorization: `Basic ${btoa(`admin:${PASSWORD}`)}` };
  const api = (route: string) =>
    fetch(`http://127.0.0.1:${env['GRAFANA_PORT']}/api/${route}`, { headers });
  const found = await until('Grafana shows the dashboard', 90, async () => {
    const dashboards = (await (await api('search?type=dash-db')).json()) as { title: string }[];
    return dashboards.length > 0 && dashboards;
  });
  const source = await api('datasources/uid/prometheus/health');
  assert.ok(source.ok, `the data source failed: ${await source.text()}`);
  return `dashboard ${found.map(({ title }) => title).join(', ')}`;
}
