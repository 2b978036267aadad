/** Tests the meaning of each service name, with real clients and a fake member or gateway. */
import { NO_PROBE } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { HealthCheckRequest, HealthCheckResponse, HealthService } from '@conclave/wire';
import { Client, credentials } from '@grpc/grpc-js';
import { ClientEndpoints } from '../client-endpoints.js';
import { StubMember } from '../testing/stub-member.js';

class StubGateway extends StubMember {
  reachesCluster(): boolean {
    return this.leader;
  }
}

let endpoints: ClientEndpoints;
let client: Client;
afterEach(() => {
  client.close();
  return new Promise<void>((done) => endpoints.shutdown(0, done));
});

const encode = (service: string): Buffer => Buffer.from(HealthCheckRequest.encode({ service }));
const decode = (bytes: Buffer): number => HealthCheckResponse.decode(bytes).status;

test.each([
  ['gateway', 'envoy', '', [1, 2, 1]],
  ['gateway', 'envoy', 'liveness', [1, 1, 1]],
  ['gateway', 'kube-probe/1.33', '', [1, 1, 1]],
  ['gateway', 'grpc_health_probe', '', [1, 1, 1]],
  ['gateway', 'kube-probe/1.33', 'readiness', [1, 2, 1]],
  ['member', 'envoy', '', [1, 1, 1]],
  ['member', 'envoy', 'readiness', [1, 2, 1]],
])('a %s that loses its leader gives %s for "%s" %j', async (kind, agent, service, expected) => {
  const view = kind === 'gateway' ? new StubGateway() : new StubMember();
  const ports = { handler: view, view, probe: NO_PROBE, exposition: () => '' };
  endpoints = new ClientEndpoints({}, ports);
  const { port } = await endpoints.listen('http://127.0.0.1:0');
  const options = { 'grpc.primary_user_agent': agent };
  client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), options);
  const watched: number[] = [];
  client
    .makeServerStreamRequest(HealthService.watch.path, encode, decode, service)
    .on('data', (status: number) => watched.push(status))
    .on('error', () => {});
  for (const [step, status] of expected.entries()) {
    view.leader = step !== 1;
    const checked = await new Promise((done) => {
      const { path } = HealthService.check;
      client.makeUnaryRequest(path, encode, decode, service, (error, value) =>
        done(error ?? value),
      );
    });
    expect(checked).toBe(status);
    await until(() => watched.at(-1) === status);
  }
  expect(watched).toEqual(expected.includes(2) ? expected : [1]);
});
