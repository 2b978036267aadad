import { ModelServer } from './testing/model-server.js';

/** Returns a busy server whose window is full of requests that do not finish, with more in its queue. */
function stalled(type: 'get' | 'list' | 'write') {
  const server = Object.assign(new ModelServer(type), { utilizationMin: 1, isStalled: true });
  const client = server.add({ address: 'a:1' });
  server.run(200);
  const requests = Array.from({ length: 1_000 }, () => server.send(client));
  server.run(10);
  const started = requests.slice(0, client.startOrder.length);
  expect(started.length).toBeLessThan(requests.length / 2);
  return { server, client, started };
}

test.each(['get', 'list'] as const)('an abandoned %s leaves the window at once', (type) => {
  const { server, client, started } = stalled(type);
  for (const request of started) server.cancel(request);
  server.run(10);
  expect(client.startOrder.length).toBeGreaterThan(1.5 * started.length);
});

test('an abandoned write stays in the window, because its entry remains in the log', () => {
  const { server, client, started } = stalled('write');
  for (const request of started) server.cancel(request);
  server.run(10);
  expect(client.startOrder).toHaveLength(started.length);
});
