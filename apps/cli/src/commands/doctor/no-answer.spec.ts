import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Client, ClientError } from '@conclave/sdk';
import { TestCli } from '../../testing/cli.js';

afterEach(() => void jest.restoreAllMocks());

const GATEWAY_METRICS = 'conclave_router_links 0\n';
const NO_LEADER = '{"health":"false","reason":"RAFT NO LEADER"}';
const HEALTHY = '{"health":"true","reason":""}';

/** Runs `doctor` against an endpoint that serves HTTP, but whose RPCs fail with `error`. */
async function doctor(metrics: string, health: string, error = 'context deadline exceeded') {
  const server = createServer(({ url }, response) => {
    response.end(url === '/health' ? health : metrics);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  jest.spyOn(Client.prototype, 'request').mockRejectedValue(new ClientError('unavailable', error));
  const cli = new TestCli();
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  jest.spyOn(cli, 'address', 'get').mockReturnValue(address);
  return cli.run(['doctor']).finally(() => server.close());
}

test('a gateway without a usable member is reported as running', async () => {
  const { code, out } = await doctor(GATEWAY_METRICS, NO_LEADER);
  expect(code).toBe(2);
  expect(out).toMatch(/critical no-answer: .* is a running gateway, but has no usable member/);
  expect(out).toContain('--endpoints set to the client URLs of the members');
  expect(out).toContain('critical: no endpoint is usable');
});

test.each([
  ['a healthy gateway', GATEWAY_METRICS, HEALTHY],
  ['another server', '', NO_LEADER],
])('%s is not reported as a gateway without a member', async (_name, metrics, health) => {
  const { out } = await doctor(metrics, health);
  expect(out).toContain('is unreachable: context deadline exceeded');
  expect(out).toContain('critical: no endpoint is reachable');
});

test('an endpoint that rejects a revoked certificate is not reported as unreachable', async () => {
  const error = 'the server rejected the connection: certificate serial 1f revoked';
  const { code, out } = await doctor('', HEALTHY, error);
  expect(code).toBe(2);
  expect(out).toMatch(/critical no-answer: .* rejects this client/);
  expect(out).not.toContain('reachable');
});
