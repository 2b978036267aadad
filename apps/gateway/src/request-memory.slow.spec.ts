/** Large requests wait for memory on every protocol of the production client endpoints. */
import { connect } from 'node:http2';
import { EMPTY_METADATA, NO_PROBE, type ServerCall, Status } from '@conclave/base';
import { MemoryLedger, fixedMemory } from '@conclave/memory';
import { SYSTEM_SCHEDULER } from '@conclave/process';
import { until } from '@conclave/testkit/until';
import { KvService, PutRequest } from '@conclave/wire';
import { ClientPort, type Protocol, SERVED } from './testing/client-port.js';

const MIB = 2 ** 20;
const CLIENTS = 12;
const ANSWER = 'the handler has answered';

let ledger: MemoryLedger;
let port: ClientPort;
let waiting = 0;
/** The calls whose request has arrived, with its size. */
let held: [ServerCall, number][];
let isHolding: boolean;

const answer = (call: ServerCall): void => call.end(Status.FAILED_PRECONDITION, ANSWER);

beforeEach(async () => {
  [held, isHolding] = [[], true];
  const plan = { ...fixedMemory().plan(), usable: { heapBytes: Infinity, totalBytes: 24 * MIB } };
  ledger = new MemoryLedger({
    host: { plan: () => plan, usedBytes: () => 0 },
    scheduler: SYSTEM_SCHEDULER,
    probe: {
      ...NO_PROBE,
      gauge(name, value) {
        if (name === 'conclave_requests_waiting_for_memory') waiting = value;
      },
    },
    state: () => ({ heapBytes: 0, nativeBytes: 0 }),
    responses: { bytes: 0, allow() {} },
    requestCopies: 4,
    streamBytes: 0,
  });
  const open = (call: ServerCall) => ({
    message({ length }: Uint8Array) {
      if (isHolding && length >= MIB) held.push([call, length]);
      else setImmediate(() => (length >= MIB ? answer(call) : respond(call)));
    },
    halfClosed() {},
    cancelled() {},
    drained() {},
  });
  port = await new ClientPort({ open }, { ledger }).listen();
});
afterEach(() => port.close());

function respond(call: ServerCall): void {
  call.send(new Uint8Array());
  call.end(Status.OK, '');
}

const put = (protocol: Protocol, bytes: number): Promise<string> => {
  const request = PutRequest.create({ key: Buffer.from('k'), value: Buffer.alloc(bytes, 'v') });
  return port.call(protocol, KvService.put, request, EMPTY_METADATA);
};

function putOverHttp2(bytes: number): Promise<string> {
  const session = connect(port.url);
  const headers = { ':method': 'PUT', ':path': '/api/keys/k', 'content-length': bytes };
  const stream = session.request(headers).end('v'.repeat(bytes));
  return stream
    .toArray()
    .then((chunks) => chunks.join(''))
    .finally(() => session.destroy());
}

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const SENDERS: Record<string, (bytes: number) => Promise<string>> = {
  gRPC: (bytes) => put('gRPC', bytes),
  WebSocket: (bytes) => put('WebSocket', bytes),
  JSON: (bytes) => put('JSON', bytes),
  'plain HTTP': (bytes) => port.http('PUT', '/api/keys/k', {}, 'v'.repeat(bytes)),
  'chunked HTTP': (bytes) =>
    port.http('PUT', '/api/keys/k', { 'transfer-encoding': 'chunked' }, 'v'.repeat(bytes)),
  'plain HTTP/2': putOverHttp2,
  v2: (bytes) => port.http('PUT', '/v2/keys/k', FORM, `value=${'v'.repeat(bytes)}`),
};

/** Time stands still, so that no reservation expires. */
function waitingNow(): number {
  ledger.poll(0);
  return waiting;
}

test.each(Object.keys(SENDERS))(
  'over %s, large requests wait unread while small ones pass, and all are served',
  async (name) => {
    const results = Array.from({ length: CLIENTS }, () => SENDERS[name]?.(MIB));
    await until(() => held.length > 0 && held.length + waitingNow() === CLIENTS);
    for (const protocol of ['gRPC', 'WebSocket', 'JSON'] as const)
      expect(await put(protocol, 100)).toBe(SERVED);
    expect(held.length).toBeLessThanOrEqual(2);
    expect(ledger.requests.bytes).toBeLessThan(12 * MIB);
    isHolding = false;
    for (const [call] of held) answer(call);
    expect(await Promise.all(results)).toEqual(
      Array(CLIENTS).fill(expect.stringContaining(ANSWER)),
    );
    await until(() => ledger.requests.bytes === 0);
  },
);

test.each(Object.keys(SENDERS))('over %s, closed connections return their memory', async (name) => {
  const results = Promise.allSettled(Array.from({ length: CLIENTS }, () => SENDERS[name]?.(MIB)));
  await until(() => held.length > 0 && held.length + waitingNow() === CLIENTS);
  await port.close();
  await results;
  await until(() => ledger.requests.bytes === 0);
});

test.each(Object.keys(SENDERS))('over %s, a request that cannot wait is refused', async (name) => {
  const first = put('gRPC', MIB);
  await until(() => held.length === 1);
  const release = ledger.setAside(20 * MIB);
  const refusals = Array.from({ length: 4 }, () => SENDERS[name]?.(1.25 * MIB));
  expect(await Promise.race(refusals)).toMatch(/too many/i);
  release();
  isHolding = false;
  for (const [call] of held) answer(call);
  await Promise.all([first, ...refusals]);
  await until(() => ledger.requests.bytes === 0);
});
