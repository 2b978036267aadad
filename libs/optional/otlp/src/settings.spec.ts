import { NO_TRACING_FLAGS } from '@conclave/process';
import { otlpSettings } from './settings.js';

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c:4318' };
const of = (env: Record<string, string>, flags = {}): ReturnType<typeof otlpSettings> =>
  otlpSettings(env, { ...NO_TRACING_FLAGS, ...flags }, 'conclave-node');

test('exports nothing without an endpoint, or if the SDK is disabled', () => {
  expect(of({})).toBeNull();
  expect(of({ OTEL_SERVICE_NAME: 'x', OTEL_TRACES_SAMPLER: 'always_on' })).toBeNull();
  expect(of({ ...ENDPOINT, OTEL_SDK_DISABLED: 'true' }, { enabled: true })).toBeNull();
});

test('an endpoint enables both signals, and each can be switched separately', () => {
  expect(of(ENDPOINT)).toMatchObject({
    traces: { url: 'http://c:4318/v1/traces' },
    metrics: { url: 'http://c:4318/v1/metrics' },
  });
  expect(of({ ...ENDPOINT, OTEL_TRACES_EXPORTER: 'none' })).toMatchObject({ traces: null });
  expect(of({ ...ENDPOINT, OTEL_METRICS_EXPORTER: 'none' })).toMatchObject({ metrics: null });
  expect(of({ OTEL_METRICS_EXPORTER: 'otlp' })).toMatchObject({ traces: null, metrics: {} });
  const url = 'http://c/v1/traces';
  expect(of({ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: url })).toMatchObject({ metrics: null });
});

test('by default, samples only requests that the caller sampled', () => {
  expect(of(ENDPOINT)?.traces?.sampling).toEqual({ parentBased: true, ratio: 0 });
});

test.each([
  ['always_on', undefined, { parentBased: false, ratio: 1 }],
  ['always_off', undefined, { parentBased: false, ratio: 0 }],
  ['traceidratio', '0.25', { parentBased: false, ratio: 0.25 }],
  ['parentbased_always_on', undefined, { parentBased: true, ratio: 1 }],
  ['parentbased_always_off', undefined, { parentBased: true, ratio: 0 }],
  ['parentbased_traceidratio', '0.01', { parentBased: true, ratio: 0.01 }],
  ['parentbased_traceidratio', undefined, { parentBased: true, ratio: 1 }],
  ['parentbased_traceidratio', '7', { parentBased: true, ratio: 1 }],
  ['nonsense', undefined, { parentBased: true, ratio: 0 }],
])('OTEL_TRACES_SAMPLER=%s %s', (name, argument, sampling) => {
  const env = { ...ENDPOINT, OTEL_TRACES_SAMPLER: name };
  const given = argument === undefined ? {} : { OTEL_TRACES_SAMPLER_ARG: argument };
  const settings = of({ ...env, ...given });
  expect(settings?.traces?.sampling).toEqual(sampling);
  expect(settings?.warnings.length).toBe(name === 'nonsense' || argument === '7' ? 1 : 0);
});

test('the tracing flags of etcd enable traces and override the variables', () => {
  const flags = {
    enabled: true,
    address: 'collector:4317',
    serviceName: 'etcd-a',
    instanceId: 'i1',
    samplesPerMillion: 2_500,
  };
  const settings = of({ OTEL_SERVICE_NAME: 'other', OTEL_TRACES_SAMPLER: 'always_on' }, flags);
  expect(settings).toMatchObject({
    serviceName: 'etcd-a',
    instanceId: 'i1',
    metrics: null,
    traces: {
      url: 'http://collector:4318/v1/traces',
      sampling: { parentBased: true, ratio: 0.0025 },
    },
  });
  expect(settings?.warnings.join()).toMatch(/collector:4318 instead of the gRPC port/);
  expect(of({}, { enabled: true })?.traces?.url).toBeNull();
  expect(() => of({}, { enabled: true, address: 'a b' })).toThrow(
    '--distributed-tracing-address: a b is not a valid host:port',
  );
});

test.each([
  ['http://c:4317', 'http://c:4318/v1/traces', 'http://c:4318/v1/metrics'],
  ['https://c/otlp/', 'https://c/otlp/v1/traces', 'https://c/otlp/v1/metrics'],
  ['http://[::1]:4317/x', 'http://[::1]:4318/x/v1/traces', 'http://[::1]:4318/x/v1/metrics'],
])('derives the URLs of both signals from the endpoint %s', (endpoint, traces, metrics) => {
  const settings = of({ OTEL_EXPORTER_OTLP_ENDPOINT: endpoint });
  expect(settings).toMatchObject({ traces: { url: traces }, metrics: { url: metrics } });
  const warned = settings?.warnings.filter((text) =>
    text.includes('instead of the gRPC port 4317'),
  );
  expect(warned).toHaveLength(endpoint.includes(':4317') ? 1 : 0);
});

test('uses a signal-specific endpoint as it is, unless it is a gRPC address', () => {
  const url = (endpoint: string): string | null | undefined =>
    of({ OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: endpoint })?.metrics?.url;
  expect(url('http://c:9090/api/v1/otlp/v1/metrics')).toBe('http://c:9090/api/v1/otlp/v1/metrics');
  expect(url('http://c:4318')).toBe('http://c:4318/');
  expect(url('http://c:4317')).toBe('http://c:4318/v1/metrics');
});

test.each([['collector:4318'], ['not a url'], ['http://'], ['grpc://c:4317']])(
  'warns about the invalid endpoint %s and exports nothing',
  (endpoint) => {
    const settings = of({ OTEL_EXPORTER_OTLP_ENDPOINT: endpoint });
    expect(settings).toMatchObject({ traces: null, metrics: null });
    expect(settings?.warnings).toEqual(
      ['traces', 'metrics'].map((signal) => {
        return (
          `OTEL_EXPORTER_OTLP_ENDPOINT=${endpoint} is not a valid URL, such as http://collector:4318; ` +
          `${signal} will not be exported`
        );
      }),
    );
  },
);

test.each([
  [undefined, 'cumulative', 0],
  ['Delta', 'delta', 0],
  ['lowmemory', 'delta', 0],
  ['often', 'cumulative', 1],
])('temporality preference %s', (preference, temporality, warnings) => {
  const name = 'OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE';
  const settings = of({ ...ENDPOINT, ...(preference === undefined ? {} : { [name]: preference }) });
  expect(settings?.metrics?.temporality).toBe(temporality);
  expect(settings?.warnings).toHaveLength(warnings);
});

test('warns that an unsupported protocol is replaced', () => {
  const settings = of({ ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' });
  expect(settings?.warnings.join()).toMatch(/PROTOCOL=grpc is not supported; using http\/json/);
});
