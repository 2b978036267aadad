import { scenariosOf } from './scenarios.js';

test('the additional paths skip plain HTTP, and HAProxy also skips TLS', () => {
  const all = scenariosOf(
    ['writes', 'connections', 'http-gets'],
    ['endpoints', 'haproxy'],
    ['fleet'],
  );
  expect(all.map(({ id }) => id)).toEqual([
    'writes.endpoints.fleet',
    'writes.haproxy.fleet',
    'connections.endpoints.fleet',
  ]);
});
