import { until } from '@conclave/testkit/until';
import { type Hello, memberHello } from '@conclave/wire';
import { LinkServer } from './link-server.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';
import { openRawLink } from './testing/raw-link.js';

const MEMBER = memberHello(identity(2n), 1n);
const GATEWAY: Hello = { ...MEMBER, role: 'gateway', from: 0n, name: 'g' };

let server: LinkServer;
let loopback: Loopback;
let state: { isGiven: boolean; isRequired: boolean; messages: number };

beforeEach(async () => {
  state = { isGiven: false, isRequired: false, messages: 0 };
  server = new LinkServer(TEST_OPTIONS, {
    ...testPorts(),
    proof: {
      isGivenBy: () => state.isGiven,
      isRequired: () => state.isRequired,
      refuse: () => 'no proof',
    },
    identity: () => identity(1n),
    admit: (_hello, _path, done) => done(null),
    accepted: () => ({ message: () => void state.messages++, drained() {}, closed() {} }),
  });
  loopback = new Loopback(() => server);
  await loopback.listen();
});

afterEach(() => {
  server.close('test finished');
  return loopback.close();
});

const open = (hello: Hello) => openRawLink(`http://127.0.0.1:${loopback.port}/link`, hello);

test('once proof is required, no further call of a gateway without it is served', async () => {
  const link = await open(GATEWAY);
  link.send(Uint8Array.of(1));
  await until(() => state.messages === 1);
  expect(server.unprovenGateways).toEqual(['g at 127.0.0.1']);
  state.isRequired = true;
  link.send(Uint8Array.of(1));
  expect(await link.closed).toBe('authentication was enabled');
  expect(state.messages).toBe(1);
  expect((await open(GATEWAY)).response).toMatchObject({ type: 'refusal', text: 'no proof' });
});

test('an idle link without proof is closed, but not that of a member or of a gateway with proof', async () => {
  const [unproven, member] = [await open(GATEWAY), await open(MEMBER)];
  state.isGiven = true;
  const proven = await open(GATEWAY);
  state.isRequired = true;
  server.enforceProof();
  expect(await unproven.closed).toBe('authentication was enabled');
  for (const link of [member, proven]) link.send(Uint8Array.of(1));
  await until(() => state.messages === 2);
  expect(server.unprovenGateways).toEqual([]);
});
