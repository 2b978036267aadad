import { BUSIEST_CLIENT_METRIC, Status, rejectCall } from '@conclave/base';
import { MemoryGauge } from '@conclave/memory';
import { BusiestClientGauge } from '@conclave/overload';
import { LinkHost, LinkServer } from '@conclave/peer-links';
import { GATEWAY_CATALOGUE, NODE_CATALOGUE, Telemetry } from '@conclave/telemetry';
import { until } from '@conclave/testkit/until';
import {
  Loopback,
  TEST_OPTIONS,
  identity,
  testPorts,
} from '../../../libs/core/transport/peer-links/src/testing/loopback.js';
import { gatewayDial } from './gateway-dial.js';

const OPTIONS = { strict: true, log: { level: 'fatal', format: 'json', outputs: [] } } as const;
const STATE = { term: 1, leaderId: 1n, appliedTerm: 1, appliedIndex: 1, members: [] };

async function linkGateway() {
  const member = new Telemetry({ ...OPTIONS, catalogue: NODE_CATALOGUE });
  const telemetry = new Telemetry({ ...OPTIONS, catalogue: GATEWAY_CATALOGUE });
  const host = new LinkHost(TEST_OPTIONS, {
    ...testPorts(),
    probe: member,
    handler: { open: (call) => rejectCall(call, Status.UNIMPLEMENTED, '') },
    members: () => ({ type: 'members', ...STATE }),
  });
  const server = new LinkServer(TEST_OPTIONS, {
    ...testPorts(),
    identity: () => identity(1n),
    admit: (_hello, _path, done) => done(null),
    accepted: (socket, hello, _path, peer) => host.accepted(socket, hello, peer),
  });
  const loopback = new Loopback(() => server);
  const dial = gatewayDial(TEST_OPTIONS, { ...testPorts(), telemetry }, 'g');
  const link = dial(await loopback.listen(), {
    clusterId: () => 0n,
    connected: () => ({ up() {}, members: () => true, closed() {} }),
    refused() {},
  });
  const close = (): Promise<unknown> => {
    for (const part of [link, host, server]) part.close('the test is over');
    return loopback.close();
  };
  return { member, telemetry, link, close };
}

test("a member exports a gateway's busiest client until the overload or the link ends", async () => {
  const { member, telemetry, link, close } = await linkGateway();
  const gauge = new BusiestClientGauge(telemetry);
  const samples = () => member.samples(BUSIEST_CLIENT_METRIC);
  try {
    for (const end of [() => gauge.clear(), () => link.close('stopping')]) {
      for (const [client, value] of [
        ['10.0.0.7', 0.5],
        ['10.0.0.8', 0.9],
      ] as const) {
        gauge.set('list', client, value);
        await until(() => samples().at(-1)?.value === value);
        expect(samples()).toEqual([
          { labels: { client, gateway: 'g at 127.0.0.1', type: 'list' }, value },
        ]);
      }
      end();
      await until(() => samples().length === 0);
    }
  } finally {
    await close();
  }
});

test("a member exports a gateway's memory usage while it names a client", async () => {
  const { member, telemetry, close } = await linkGateway();
  const gauge = new MemoryGauge(telemetry, 'clients');
  const samples = () => member.samples('conclave_gateway_memory_usage_ratio');
  try {
    for (const [owner, value] of [
      ['10.0.0.7:1', 0.5],
      ['10.0.0.8:1', 1],
    ] as const) {
      gauge.set({ ratio: value, kind: 'watches', owner });
      await until(() => samples().at(-1)?.value === value);
      const labels = { gateway: 'g at 127.0.0.1', kind: 'watches', owner };
      expect(samples()).toEqual([{ labels, value }]);
    }
    gauge.set({ ratio: 0.1, kind: 'watches', owner: '' });
    await until(() => samples().length === 0);
  } finally {
    await close();
  }
});
