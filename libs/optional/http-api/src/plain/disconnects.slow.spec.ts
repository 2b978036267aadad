/** HTTP clients that disconnect while their requests are queued. */
import { connect } from 'node:net';
import { RequestScheduler, type ScheduledRequest } from '@conclave/overload';
import { PlainBench, SERVERS } from '../testing/plain-bench.js';

describe.each(SERVERS)('on a %s', (server) => {
  let bench: PlainBench;
  beforeAll(
    async () => (bench = await PlainBench.start(server, { cleanupDelayMs: 1, writeGraceMs: 0 })),
  );
  afterAll(() => bench.close());
  afterEach(() => jest.restoreAllMocks());

  /** Holds the first scheduled call that follows `method`, and disconnects its client. */
  async function disconnectAt(method: string, line: string, body = '') {
    const { submit } = RequestScheduler.prototype;
    const abandoned = jest.spyOn(RequestScheduler.prototype, 'abandoned');
    let held: ScheduledRequest | null = null;
    let resume!: () => void;
    jest.spyOn(RequestScheduler.prototype, 'submit').mockImplementation(function (
      this: RequestScheduler,
      ...args
    ) {
      const isInput = 'task' in args[0];
      if (isInput || held !== null || bench.calls.at(-1) !== method)
        return submit.apply(this, args);
      [held] = args;
      resume = () => submit.apply(this, args);
    });
    const socket = connect(bench.port, '127.0.0.1');
    socket.write(
      `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    await bench.until(() => held !== null);
    socket.destroy();
    await bench.until(() => bench.endpoints.callCount === 0);
    await bench.send('GET /api/keys/other');
    bench.links.advance(200);
    return { resume, isAbandoned: abandoned.mock.calls.some(([request]) => request === held) };
  }

  test.each([
    ['Range', 'GET /api/keys/k', ''],
    ['Range', 'GET /api/list?prefix=k', ''],
    ['Put', 'PUT /api/keys/k', 'v'],
    ['DeleteRange', 'DELETE /api/keys/k', ''],
    ['LeaseGrant', 'PUT /api/keys/k?ttl=1000000', 'v'],
    ['Put', 'PUT /api/keys/k?ttl=1000000', 'v'],
    ['Put', 'POST /v3/kv/put', '{"key":"aw=="}'],
  ])('the %s of %s is abandoned, and leaves no lease', async (method, line, body) => {
    expect((await disconnectAt(method, line, body)).isAbandoned).toBe(true);
    await bench.until(() => bench.machine.leases.size === 0);
  });

  test.each([
    ['Put', 'PUT'],
    ['DeleteRange', 'DELETE'],
  ])('a %s of a key with a TTL continues, and removes the lease', async (method, verb) => {
    await bench.send('PUT /api/keys/k?ttl=1000000');
    const { isAbandoned, resume } = await disconnectAt(method, `${verb} /api/keys/k`);
    expect([isAbandoned, bench.machine.leases.size]).toEqual([false, 1]);
    resume();
    await bench.until(() => bench.machine.leases.size === 0);
  });
});
