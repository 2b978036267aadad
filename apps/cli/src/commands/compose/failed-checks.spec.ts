/** The checks of a Compose host, with a simulated network. */
import * as fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { composeFindings } from './host-findings.js';
import { writeStatus } from './host-state.js';

const mockRequest = jest.fn();
const HEALTHY = { data: { meta_cluster: { leader: 'a' } }, streams: null };
let project: string;

function connectsWith(event: string, error?: object): void {
  jest.spyOn(net, 'connect').mockImplementation(() => {
    const socket = new net.Socket();
    void Promise.resolve().then(() => socket.emit(event, error));
    return socket;
  });
}

beforeEach(() => {
  project = fs.mkdtempSync(join(tmpdir(), 'conclave-checks-'));
  for (const name of ['pki', 'secrets']) fs.mkdirSync(join(project, name));
  for (const name of ['pki/ca.key', 'secrets/nats-system'])
    fs.writeFileSync(join(project, name), '');
  writeStatus(project, '');
  const nats = { request: mockRequest, close: () => undefined };
  jest.spyOn(require('./nats-system.js'), 'connectToNats').mockResolvedValue(nats);
  mockRequest.mockResolvedValue({ json: () => HEALTHY });
  connectsWith('connect');
  jest.useFakeTimers({ doNotFake: ['nextTick'] });
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
  fs.rmSync(project, { recursive: true });
});

async function findings(isDown = false, commandTimeoutMs = 5_000): Promise<string[]> {
  const environment = {
    CONCLAVECTL_DEPLOYMENT: 'compose',
    CONCLAVECTL_CACERT: join(project, 'pki/ca.crt'),
    CONCLAVE_DISCOVERY: 'https://127.0.0.1:8087/t',
  };
  const members = [{ name: 'a', peerURLs: ['https://127.0.0.1:2380'], isDown }];
  const all = await composeFindings(environment, members, { state: project, commandTimeoutMs });
  return all.map(({ what }) => what);
}

test('a healthy host has no findings', async () => {
  expect(await findings()).toEqual([]);
});

test('a damaged file is reported', async () => {
  fs.writeFileSync(join(project, 'renewal.json'), '{');
  expect(await findings()).toEqual([expect.stringContaining('cannot check the service renewal')]);
});

test('an error response of NATS is reported', async () => {
  mockRequest.mockResolvedValue({
    json: () => ({ ...HEALTHY, error: { description: 'unavailable' } }),
  });
  expect(await findings()).toEqual(['cannot check the replicas of the NATS stream: unavailable']);
});

test('a check that does not finish is reported', async () => {
  mockRequest.mockReturnValue(new Promise(() => undefined));
  const found = findings();
  await jest.advanceTimersByTimeAsync(3_000);
  expect(await found).toContain('cannot check the NATS cluster: no response within 3 s');
});

test('--command-timeout gives a slow host more time', async () => {
  const reply = { json: () => HEALTHY };
  mockRequest.mockReturnValue(new Promise((resolve) => setTimeout(resolve, 10_000, reply)));
  const found = findings(false, 30_000);
  await jest.advanceTimersByTimeAsync(10_000);
  expect(await found).toEqual([]);
  for (const [, , options] of mockRequest.mock.calls.slice(-2))
    expect(options).toEqual({ timeout: 18_000 });
});

test('an unreachable port is reported, unless its host is down', async () => {
  connectsWith('error', { code: 'EHOSTUNREACH' });
  expect(await findings()).toEqual(
    [8087, 4222].map((port) => expect.stringContaining(`port ${port} (EHOSTUNREACH)`)),
  );
  expect(await findings(true)).toEqual([]);
});
