import { type MemberFacts, MetricsText } from '@conclave/diagnostics';
import { Member, StatusResponse } from '@conclave/wire';
import { type TopSample, viewOf } from './top-sample.js';

/** Returns a sample with the metrics of one member. */
function sampleAt(atMs: number, metrics: string): TopSample {
  const one: MemberFacts = {
    url: 'http://10.0.0.1:2379',
    faults: [],
    clockMs: 0,
    certificateEndMs: null,
    hash: null,
    status: StatusResponse.create({}),
    member: Member.create({ ID: 1n, name: 'n1' }),
    metrics: new MetricsText(metrics),
  };
  return { atMs, members: [one], snapshots: [], reasons: [] };
}

const CLIENTS = 'etcd_network_client_grpc_sent_bytes_total';
const GATEWAYS = 'conclave_gateway_sent_bytes_total';

test.each([
  [
    'clients and gateways',
    `${CLIENTS} 100\n${GATEWAYS} 1000`,
    `${CLIENTS} 300\n${GATEWAYS} 9000`,
    4_100,
  ],
  ['an older member without the gateway metric', `${CLIENTS} 100`, `${CLIENTS} 300`, 100],
  [
    'a member that has restarted',
    `${CLIENTS} 100\n${GATEWAYS} 50`,
    `${CLIENTS} 9\n${GATEWAYS} 0`,
    null,
  ],
])('computes the sent bytes for %s', (_whom, before, now, sentBytes) => {
  const view = viewOf(sampleAt(3_000, now), sampleAt(1_000, before));
  expect(view.members).toEqual([expect.objectContaining({ name: 'n1', sentBytes })]);
});
