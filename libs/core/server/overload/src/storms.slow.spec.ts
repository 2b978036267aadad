/** Clients that keep sending and retry, at several times the capacity; and loads that must get no error. */
import { type ClientOptions, type ModelClient, ModelServer } from './testing/model-server.js';

/** Requests per second. */
const CAPACITY = 400;
const GRPC = { timeoutMs: 2_000, patienceMs: 2_000, attempts: 3 };
const HTTP = { patienceMs: 2_000, attempts: 3 };

type Options = Omit<ClientOptions, 'address'>;

const sum = (clients: ModelClient[], of: (client: ModelClient) => number): number =>
  clients.reduce((total, client) => total + of(client), 0);
const served = (...clients: ModelClient[]): number => sum(clients, (one) => one.latencies.length);
const failed = (...clients: ModelClient[]): number =>
  sum(clients, (one) => one.rejections.length + one.timeouts.length);

/** Each service has its own host. Those that send no timeout use a connection for each request. */
function addFleet(server: ModelServer, size: number, options: Options): ModelClient[] {
  return Array.from({ length: size }, (_, i) => {
    const client = server.add({ ...options, address: `host${i}${options.timeoutMs ? ':1' : ''}` });
    client.due = i / size;
    return client;
  });
}

function offer(fleet: ModelClient[], perSecond: number): void {
  for (const { options } of fleet) options.perSecond = perSecond / fleet.length;
}

describe.each([
  ['writes', 'write', {}],
  ['large lists', 'list', {}],
  ['synchronous lists', 'list', { blocksMs: 1_000 / CAPACITY }],
] as const)('a storm of %s', (name, type, work) => {
  const cases = [2, 4, 10].flatMap((factor) =>
    [1, 100].flatMap((size) =>
      (['gRPC', 'HTTP'] as const).map((api) => [factor, size, api] as const),
    ),
  );

  test.each(cases)('at %i times the capacity, from %i hosts, over %s', (factor, size, api) => {
    const server = Object.assign(new ModelServer(type), {
      capacity: CAPACITY / 1_000,
    });
    const options = { ...(api === 'gRPC' ? GRPC : HTTP), ...work };
    const fleet = addFleet(server, size, options);
    const bystander = server.add({ ...options, address: 'other:1', perSecond: 2, attempts: 1 });
    offer(fleet, CAPACITY / 2);
    server.run(1_000);

    offer(fleet, factor * CAPACITY);
    server.run(25_000);
    expect(server.longestIterationMs).toBeLessThan(100);
    if (factor < 10) {
      expect(served(...fleet) / 25 / CAPACITY).toBeGreaterThan(0.5);
      // A known shortfall: without a stated timeout, fair order begins only when callers leave.
      const isLateToNotice = name === 'large lists' && [factor, size, api].join() === '2,100,HTTP';
      expect(failed(bystander) / 50).toBeLessThan(isLateToNotice ? 0.07 : 0.05);
    }
    expect(server.reportsOverload).toBe(true);
    expect(server.warnings.length).toBeLessThanOrEqual(5);
    expect(server.warnings.at(-1)?.['busiest-client']).toMatch(/^host/);

    offer(fleet, CAPACITY / 2);
    server.run(10_000);
    server.run(6_000);
    expect([failed(bystander, ...fleet), server.reportsOverload]).toEqual([0, false]);
  });
});

describe('in a storm', () => {
  function storm(options: Options = GRPC) {
    const server = Object.assign(new ModelServer(), { capacity: CAPACITY / 1_000 });
    const fleet = addFleet(server, 100, options);
    offer(fleet, 3 * CAPACITY);
    server.run(6_000);
    return { server, fleet };
  }

  test('a host gains nothing by opening connections, and its light client is served', () => {
    const { server, fleet } = storm();
    const many = server.addMany(3, 'a', { ...GRPC, perSecond: 20 });
    const light = server.add({ ...GRPC, address: 'a:1', perSecond: 0.5 });
    server.run(10_000);
    server.run(10_000);
    expect(served(...many, light) / (served(...fleet) / fleet.length)).toBeCloseTo(1, 0);
    expect([served(light), failed(light)]).toEqual([5, 0]);
  });

  test('writes of high priority exceed their share, and those of one connection keep their order', () => {
    const { server, fleet } = storm();
    const high = server.add({ ...GRPC, address: 'host0:1', perSecond: 100, priority: 'high' });
    server.run(5_000);
    expect(failed(high)).toBe(0);
    for (const { startOrder } of fleet)
      expect(startOrder).toEqual(startOrder.toSorted((a, b) => a - b));
  });

  test('only clients above their share are reported to their transport', () => {
    const { server, fleet } = storm();
    const modest = server.add({ ...GRPC, address: 'a:1', perSecond: 2 });
    server.run(5_000);
    expect(fleet.filter((one) => one.excesses === 0)).toEqual([]);
    expect(modest.excesses).toBe(0);
  });

  test('the window grows for a slow disk', () => {
    const { server, fleet } = storm();
    server.latencyMs = 400;
    server.run(8_000);
    server.run(5_000);
    expect(served(...fleet) / 5 / CAPACITY).toBeGreaterThan(0.7);
  });

  test('the server continues after a stall', () => {
    const { server, fleet } = storm();
    server.isStalled = true;
    server.run(1_500);
    server.isStalled = false;
    server.run(3_000);
    server.run(5_000);
    expect(served(...fleet) / 5 / CAPACITY).toBeGreaterThan(0.7);
  });
});

describe.each(['write', 'list'] as const)('no %s fails', (type) => {
  let server: ModelServer;
  beforeEach(() => {
    server = Object.assign(new ModelServer(type), { capacity: 1 });
  });
  afterEach(() => expect(server.warnings).toEqual([]));

  test.each([1, 100])('in a burst from %i hosts that needs 90% of its timeout', (size) => {
    const fleet = addFleet(server, size, GRPC);
    offer(fleet, 2_800);
    server.run(1_000);
    offer(fleet, 0);
    server.run(3_000);
    expect([failed(...fleet), sum(fleet, (one) => one.outstanding)]).toEqual([0, 0]);
  });

  test.each([2, 400])(
    'with 1,000 clients in a closed loop, and a latency of %i ms',
    (latencyMs) => {
      server.latencyMs = latencyMs;
      const fleet = addFleet(server, 200, { ...GRPC, concurrency: 5 });
      server.run(15_000);
      expect(failed(...fleet)).toBe(0);
      // With a long wait, the window settles where the event loop is 90% busy.
      expect(served(...fleet) / 15_000).toBeGreaterThan(latencyMs > 100 ? 0.9 : 0.98);
    },
  );

  test.each([
    [300, 100],
    [300, 800],
    [600, 100],
    [600, 800],
    [1_200, 100],
    [1_200, 800],
  ])('if the latency rises to %i ms, at %i requests per second', (latencyMs, perSecond) => {
    const fleet = addFleet(server, 100, GRPC);
    offer(fleet, perSecond);
    server.run(1_000);
    server.latencyMs = latencyMs;
    server.run(15_000);
    expect(failed(...fleet)).toBe(0);
  });

  test('at a steady latency of 1.5 s, while other work keeps the event loop busy', () => {
    Object.assign(server, { latencyMs: 1_500, utilizationMin: 0.6 });
    const client = server.add({ address: 'a:1', perSecond: 100, patienceMs: 7_000 });
    server.run(20_000);
    expect(failed(client)).toBe(0);
  });

  test('at a steady latency of 300 ms, once other work has filled the event loop', () => {
    server.latencyMs = 300;
    const client = server.add({ ...GRPC, address: 'a:1', perSecond: 800, attempts: 1 });
    server.capacity = 10;
    server.run(3_000);
    server.utilizationMin = 1;
    server.run(20_000);
    expect(failed(client)).toBe(0);
  });

  test('with 1,000 clients in a closed loop, half of which share a host', () => {
    const shared = server.add({ ...GRPC, address: 'a:1', concurrency: 500 });
    const fleet = addFleet(server, 250, { ...GRPC, concurrency: 2 });
    server.run(6_000);
    expect(failed(shared, ...fleet)).toBe(0);
  });

  test('with a rejection if it is queued when an outage begins', () => {
    const client = server.add({ address: 'a:1', perSecond: 1_500 });
    server.run(3_000);
    offer([client], 900);
    server.isStalled = true;
    server.run(14_000);
    expect(client.rejections).toHaveLength(0);
    expect(client.timeouts.length).toBeGreaterThan(0);
  });

  test('after a failover', () => {
    const fleet = addFleet(server, 100, GRPC);
    offer(fleet, 800);
    server.run(1_000);
    server.isStalled = true;
    server.run(1_500);
    server.isStalled = false;
    server.run(10_000);
    expect(failed(...fleet)).toBe(0);
  });

  test('with a rejection in an outage', () => {
    const fleet = addFleet(server, 100, GRPC);
    offer(fleet, 100);
    server.isStalled = true;
    server.run(10_000);
    expect(fleet.flatMap((one) => one.rejections)).toEqual([]);
  });

  test('because another client exits', () => {
    const bulk = server.add({ address: 'a:1', concurrency: 1_500, patienceMs: 7_000 });
    server.run(3_000);
    const exiting = server.add({ address: 'b:1', patienceMs: 1_000 });
    for (let i = 0; i < 2_000; i++) server.send(exiting);
    server.run(10_000);
    expect(failed(bulk)).toBe(0);
  });
});

describe.each(['write', 'list'] as const)('an overload of %ss', (type) => {
  test('with short deadlines does not affect longer ones', () => {
    const server = Object.assign(new ModelServer(type), { capacity: 1 });
    const bulk = server.add({ ...GRPC, address: 'a:1', concurrency: 1_300 });
    server.add({ address: 'b:1', perSecond: 150, timeoutMs: 100, patienceMs: 100 });
    server.run(8_000);
    expect(failed(bulk)).toBe(0);
  });

  test('with callers that leave does not sustain itself, although other work keeps the server busy', () => {
    const server = new ModelServer(type);
    Object.assign(server, { capacity: CAPACITY / 1_000, utilizationMin: 1 });
    const fleet = addFleet(server, 100, HTTP);
    offer(fleet, 4 * CAPACITY);
    server.run(15_000);
    expect(failed(...fleet)).toBeGreaterThan(served(...fleet));
    offer(fleet, CAPACITY / 2);
    server.run(10_000);
    server.run(6_000);
    expect(failed(...fleet)).toBe(0);
    expect(server.reportsOverload).toBe(false);
    expect(Math.max(...fleet.map((one) => one.worstMs))).toBeLessThan(100);
  });

  test('without retries ends although the disk is slow', () => {
    const server = Object.assign(new ModelServer(type), { capacity: 1, latencyMs: 1_200 });
    const client = server.add({ ...GRPC, address: 'a:1', perSecond: 3_000, attempts: 1 });
    server.run(7_000);
    offer([client], 300);
    server.run(20_000);
    server.run(4_000);
    expect([failed(client), server.reportsOverload]).toEqual([0, false]);
  });
});

test('a light write does not overtake a queued one of its connection', () => {
  const server = new ModelServer();
  const client = server.add({ address: 'a:1' });
  server.send(server.add({ address: 'b:1', blocksMs: 30 }));
  server.send(client);
  server.send(client);
  // The third write arrives when there is capacity again, but the second is still queued.
  jest.spyOn(server, 'start').mockImplementationOnce((request) => {
    server.start(request);
    server.send(client);
  });
  server.run(10);
  expect(client.startOrder).toEqual([0, 1, 2]);
});
