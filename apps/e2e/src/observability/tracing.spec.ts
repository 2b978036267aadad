/**
 * OTLP export of traces and metrics: one trace from the gateway to apply, no spans for an unsampled
 * request, and no impact from an unavailable collector.
 */
import { encodeUtf8 } from '@conclave/base';
import { KvService, type PutRequest, type PutResponse } from '@conclave/wire';
import { TestCluster } from '../testing/cluster/cluster.js';
import { Writer } from '../testing/cluster/load.js';
import { DiscoveryEnvironment, http } from '../testing/discovery/environment.js';
import { OtlpReceiver, type ReceivedSpan } from '../testing/otlp-receiver.js';
import { freePorts } from '../testing/ports.js';
import { until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const MEMBERS = ['m1', 'm2', 'm3'];
const OPENED: (() => unknown)[] = [];

let receiver: OtlpReceiver;
let cluster: TestCluster;

beforeAll(async () => {
  receiver = await OtlpReceiver.start();
  const env = {
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_BSP_SCHEDULE_DELAY: '100',
    OTEL_METRIC_EXPORT_INTERVAL: '2000',
    OTEL_METRIC_EXPORT_TIMEOUT: '2000',
  };
  cluster = await TestCluster.start({ members: 3, gateways: 1, env });
});

afterEach(async () => {
  for (const close of OPENED.splice(0).reverse()) await close();
});

afterAll(async () => {
  await cluster?.stop();
  receiver?.close();
});

function client(url: string): RawClient {
  const raw = new RawClient(url);
  OPENED.push(() => raw.close());
  return raw;
}

function put(raw: RawClient, metadata: Record<string, string>): Promise<PutResponse> {
  const fields: Partial<PutRequest> = { key: encodeUtf8('k'), value: encodeUtf8('v') };
  return raw.call(KvService.put, fields, metadata);
}

let traces = 0;
function newTrace(): { id: string; span: string } {
  traces++;
  return { id: `${traces}`.padStart(32, 'a'), span: `${traces}`.padStart(16, 'b') };
}

/** Returns the names and instances of a span and its ancestors, starting at the root. */
function path(spans: readonly ReceivedSpan[], span: ReceivedSpan): string {
  const parent = spans.find((s) => s.spanId === span.parentSpanId);
  const own = `${span.service === 'conclave-gateway' ? 'gateway' : 'node'}: ${span.name}`;
  return parent === undefined ? own : `${path(spans, parent)} > ${own}`;
}

test('one trace follows a write through the gateway, leader, logs, quorum and apply', async () => {
  const gateway = client(cluster.gateways[0]?.clientUrl as string);
  await put(gateway, {});

  const sampled = newTrace();
  await put(gateway, { traceparent: `00-${sampled.id}-${sampled.span}-01` });
  const unsampled = newTrace();
  await put(gateway, { traceparent: `00-${unsampled.id}-${unsampled.span}-00` });
  // Two spans each on the gateway and the leader, log write and apply on each member, and one
  // replicate.
  await until('all spans of the write came', () => receiver.spansOf(sampled.id).length >= 11);

  const spans = receiver.spansOf(sampled.id);
  const top = spans.find((s) => s.parentSpanId === sampled.span) as ReceivedSpan;
  expect(top).toMatchObject({ service: 'conclave-gateway', name: 'etcdserverpb.KV/Put' });
  expect(top.attributes).toMatchObject({ 'rpc.method': 'Put', 'rpc.grpc.status_code': 0 });
  const put1 = 'gateway: etcdserverpb.KV/Put > gateway: link > node: etcdserverpb.KV/Put';
  const propose = `${put1} > node: propose`;
  expect(spans.map((s) => path(spans, s)).sort()).toEqual(
    [
      'gateway: etcdserverpb.KV/Put',
      'gateway: etcdserverpb.KV/Put > gateway: link',
      put1,
      propose,
      ...MEMBERS.flatMap(() => [`${propose} > node: apply`, `${propose} > node: log write`]),
      `${propose} > node: replicate`,
    ].sort(),
  );
  for (const name of ['log write', 'apply']) {
    const where = spans.filter((s) => s.name === name).map((s) => s.instance);
    expect(where.sort()).toEqual(MEMBERS);
  }
  // The gateway sent it to the leader, whose write, quorum and apply spans are inside the proposal.
  const one = (name: string): ReceivedSpan => spans.find((s) => s.name === name) as ReceivedSpan;
  const leader = one('replicate').instance;
  expect(leader).toBe(one('propose').instance);
  const apply = spans.find((s) => s.name === 'apply' && s.instance === leader) as ReceivedSpan;
  expect(apply.startNs).toBeGreaterThanOrEqual(one('replicate').startNs);
  expect(one('propose').endNs).toBeGreaterThanOrEqual(apply.startNs);

  // This trace is exported after any batch that could contain the unsampled request.
  const last = newTrace();
  await put(gateway, { traceparent: `00-${last.id}-${last.span}-01` });
  await until('a later trace came', () => receiver.spansOf(last.id).length >= 11);
  expect(receiver.spansOf(unsampled.id)).toEqual([]);
  expect(new Set(receiver.spans.map((s) => s.traceId))).toEqual(new Set([sampled.id, last.id]));

  await until('every process sent metrics', () => {
    return new Set(receiver.metrics.map((m) => m.instance)).size === 4;
  });
  const metric = (name: string): object | undefined =>
    receiver.metrics.find((m) => m.name === name);
  expect(metric('etcd_server_has_leader')).toMatchObject({ kind: 'gauge' });
  // A gateway must not export member metrics as 0, which would trigger alerts.
  const leaders = receiver.metrics.filter((m) => m.name === 'etcd_server_has_leader');
  expect(new Set(leaders.map((m) => m.instance)).size).toBe(3);
  const links = receiver.metrics.filter((m) => m.name === 'conclave_router_links');
  expect(new Set(links.map((m) => m.instance)).size).toBe(1);
  expect(metric('etcd_mvcc_put_total')).toMatchObject({ kind: 'sum' });
  expect(metric('etcd_disk_wal_fsync_duration_seconds')).toMatchObject({
    kind: 'histogram',
    unit: 's',
  });
});

test('one trace follows an HTTP request through the gateway, leader, logs, quorum and apply', async () => {
  const front = cluster.gateways[0]?.clientUrl as string;
  const body = JSON.stringify({ key: 'aw==', value: 'dg==' });
  const post = (headers: Record<string, string>): ReturnType<typeof http> => {
    return http('POST', `${front}/v3/kv/put`, body, 'application/json', headers);
  };
  const trace = newTrace();
  const context = `00-${trace.id}-${trace.span}-01`;
  expect((await post({ traceparent: context, tracestate: 'a=1' })).status).toBe(200);
  await until('all spans of the write came', () => receiver.spansOf(trace.id).length >= 11);
  const spans = receiver.spansOf(trace.id);
  const top = spans.find((s) => s.parentSpanId === trace.span) as ReceivedSpan;
  expect(top).toMatchObject({ service: 'conclave-gateway', name: 'POST /v3/kv/put' });
  expect(top.attributes).toMatchObject({
    'http.request.method': 'POST',
    'http.route': '/v3/kv/put',
    'rpc.method': 'Put',
    'rpc.grpc.status_code': 0,
  });
  const put1 = 'gateway: POST /v3/kv/put > gateway: link > node: etcdserverpb.KV/Put';
  const propose = `${put1} > node: propose`;
  expect(spans.map((s) => path(spans, s)).sort()).toEqual(
    [
      'gateway: POST /v3/kv/put',
      'gateway: POST /v3/kv/put > gateway: link',
      put1,
      propose,
      ...MEMBERS.flatMap(() => [`${propose} > node: apply`, `${propose} > node: log write`]),
      `${propose} > node: replicate`,
    ].sort(),
  );

  // Also send it as gRPC metadata with etcd's prefix, directly to a member.
  const second = newTrace();
  await post({ 'Grpc-Metadata-Traceparent': `00-${second.id}-${second.span}-01` });
  await until('the second came', () => receiver.spansOf(second.id).length >= 11);
  const third = newTrace();
  const member = cluster.members[0]?.clientUrl as string;
  const headers = { traceparent: `00-${third.id}-${third.span}-01` };
  await http('POST', `${member}/v3/kv/range`, '{"key":"aw=="}', 'application/json', headers);
  await until('the third came', () => receiver.spansOf(third.id).length >= 2);
  const names = receiver.spansOf(third.id).map((s) => s.name);
  expect(names).toEqual(expect.arrayContaining(['POST /v3/kv/range', 'read index']));
});

test("a discovery service continues the caller's trace", async () => {
  const own = await OtlpReceiver.start();
  OPENED.push(() => own.close());
  const world = new DiscoveryEnvironment();
  OPENED.push(() => world.stop());
  const [port] = await freePorts(1);
  await world.startDiscovery(port as number, [], 'discovery', {
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${own.url}/v1/traces`,
    OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: `${own.url}/v1/metrics`,
    OTEL_BSP_SCHEDULE_DELAY: '100',
    OTEL_METRIC_EXPORT_INTERVAL: '300',
    OTEL_METRIC_EXPORT_TIMEOUT: '300',
  });
  const url = `http://127.0.0.1:${port}`;
  const trace = newTrace();
  const headers = { traceparent: `00-${trace.id}-${trace.span}-01` };
  const made = await http('POST', `${url}/new?size=3`, '', 'text/plain', headers);
  const token = new URL(made.body).pathname.slice(1);
  await http('GET', `${url}/${token}/_config/size`, '', 'text/plain', headers);
  await http('GET', `${url}/health`, '', 'text/plain', headers);
  await http('GET', `${url}/new`);
  await until('both spans came', () => own.spansOf(trace.id).length >= 2);
  const spans = own.spansOf(trace.id);
  expect(spans.map((s) => [s.service, s.name, s.parentSpanId])).toEqual([
    ['conclave-discovery', 'POST /new', trace.span],
    ['conclave-discovery', 'GET /{token}/_config/size', trace.span],
  ]);
  expect(spans[0]?.attributes).toMatchObject({ 'http.response.status_code': 200 });
  expect(JSON.stringify(own.spans.map((s) => [s.name, s.attributes]))).not.toContain(token);
  await until('metrics came', () => own.metrics.length > 0);
  expect(own.metrics.map((m) => m.name)).toContain('conclave_discovery_tokens');
  expect(new Set(own.spans.map((s) => s.traceId))).toEqual(new Set([trace.id]));
});

test('a write through a follower and a read show where each waited', async () => {
  const raw = cluster.members.map((m) => client(m.clientUrl));
  const leaderId = (await (raw[0] as RawClient).status()).leader;
  const ids = await Promise.all(raw.map((r) => r.status()));
  const at = ids.findIndex((s) => s.header?.memberId !== leaderId);
  const follower = raw[at] as RawClient;
  const name = cluster.members[at]?.name;

  const write = newTrace();
  await put(follower, { traceparent: `00-${write.id}-${write.span}-01` });
  await until('the write came', () => receiver.spansOf(write.id).length >= 9);
  const spans = receiver.spansOf(write.id);
  const instance = (s: string): unknown => spans.find((x) => x.name === s)?.instance;
  expect(instance('propose')).toBe(name);
  expect(instance('replicate')).not.toBe(name);
  expect(spans.filter((s) => s.name === 'log write')).toHaveLength(3);

  const read = newTrace();
  const context = { traceparent: `00-${read.id}-${read.span}-01` };
  await follower.call(KvService.range, { key: encodeUtf8('k') }, context);
  await until('the read came', () => receiver.spansOf(read.id).length >= 3);
  const names = receiver.spansOf(read.id).map((s) => s.name);
  expect(names).toEqual(
    expect.arrayContaining(['read index', 'engine read', 'etcdserverpb.KV/Range']),
  );
});

test('an unavailable collector affects no request, and is logged once', async () => {
  const [port] = await freePorts(1);
  const env = {
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${port}`,
    OTEL_EXPORTER_OTLP_TIMEOUT: '2500',
    OTEL_TRACES_SAMPLER: 'always_on',
    OTEL_BSP_SCHEDULE_DELAY: '50',
  };
  const single = await TestCluster.start({ members: 1, gateways: 1, env });
  OPENED.push(() => single.stop());
  const [leader] = single.members;
  const reported = (): string[] => {
    const lines = (leader?.process.output ?? '').split('\n');
    return lines.filter((line) => /OTLP export failed.*"signal":"traces"/.test(line));
  };
  const writer = new Writer('w', single.gateways[0]?.clientUrl as string, 100).start();
  OPENED.push(() => writer.stop());
  await until('the failure is logged', () => reported().length > 0);
  // These writes outlast the export timeout, so another batch fails.
  const count = writer.acknowledged.size + 30;
  await until('more writes succeed', () => writer.acknowledged.size > count);
  await writer.stop();
  expect(writer.failures).toEqual([]);
  expect(reported()).toHaveLength(1);
  // A shutdown that waited for the collector would time out, and exit with code 1.
  const exit = await leader?.process.stop('SIGTERM');
  expect(exit?.signal).toBe('SIGTERM');
});
