import type { RequestHeaders, TraceSpan, Tracer } from '@conclave/base';
import { TestDiscoveryServer } from '../testing/test-server.js';
import { routeOf } from './http-request.js';

const TOKEN = '0123456789abcdef';

test.each([
  ['new', '/new', '/new'],
  ['v2', `/${TOKEN}`, '/{token}'],
  ['v2', `/v2/keys/_etcd/registry/${TOKEN}/_config/size`, '/{token}/_config/size'],
  ['v2', `/${TOKEN}/a1`, '/{token}/{member}'],
  ['v2', `/${TOKEN}/a1/b/c`, null],
  ['api', '/v1/clusters', '/v1/clusters'],
  ['api', `/v1/clusters/${TOKEN}`, '/v1/clusters/{token}'],
  ['api', `/v1/clusters/${TOKEN}/members/a1`, '/v1/clusters/{token}/members/{member}'],
  ['api', `/v1/clusters/${TOKEN}/events`, null],
  ['api', '/v1/other', null],
  ['page', '/', null],
  ['health', '/health', null],
])('maps a %s request for %s to route %s', (kind, path, route) => {
  expect(routeOf(kind, path)).toBe(route);
});

test("continues the caller's trace and records the route and status, but not the token", async () => {
  const calls: RequestHeaders[] = [];
  const lines: string[] = [];
  const span: TraceSpan = {
    traceparent: '',
    contextBytes: () => new Uint8Array(25),
    child: () => span,
    mark: () => undefined,
    set: (name, value) => void lines.push(`${name}=${value}`),
    end: (failure = '') => void lines.push(`end ${failure}`),
  };
  const tracer: Tracer = {
    call: (headers) => {
      calls.push(headers);
      return span;
    },
    resume: () => null,
  };
  const server = await TestDiscoveryServer.start({}, tracer);
  await server.request('GET', '/health');
  await server.request('PUT', `/${TOKEN}/_config/size`, 'value=3');
  await server.request('GET', '/new?size=x');
  await server.stop();
  expect(calls.map((headers) => headers.http)).toEqual([
    { method: 'PUT', route: '/{token}/_config/size' },
    { method: 'GET', route: '/new' },
  ]);
  expect(calls[0]?.metadata.get('traceparent')).toBe('of-the-test');
  expect(JSON.stringify(calls)).not.toContain(TOKEN);
  const codes = ['http.response.status_code=201', 'end ', 'http.response.status_code=400', 'end '];
  expect(lines).toEqual(codes);
});
