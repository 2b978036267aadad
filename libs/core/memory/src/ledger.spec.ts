import { NO_PROBE, Random, type RequestTicket, Status } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { EtcdError } from '@conclave/wire';
import { MemoryLedger } from './ledger.js';
import { fixedMemory, gatewayPlan, memberPlan } from './plan.js';
import { ResponseBudget } from './response-budget.js';

const KIB = 1024;
const MIB = KIB * KIB;
const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';
const TOO_MANY = `${Status.RESOURCE_EXHAUSTED} ${EtcdError.TOO_MANY_REQUESTS}`;

interface Call {
  ticket: RequestTicket;
  /** `admitted`, `waiting` or an error. */
  state: string;
}

/** 64 MiB of 128 MiB are usable, so six requests of 1 MiB are admitted. */
class Server {
  stateBytes = 0;
  usedBytes = 0;
  nowMs = 0;
  readonly warnings: unknown[] = [];
  readonly cache = { bytes: 0, plannedBytes: 16 * MIB, resize: (max: number) => this.#fill(max) };
  readonly #tasks: (() => void)[] = [];
  readonly #scheduler = { yieldTo: (task: () => void) => void this.#tasks.push(task) };
  readonly responses = new ResponseBudget(
    { bytesMax: 16 * MIB, waitingMax: 8 },
    this.#scheduler,
    NO_PROBE,
  );
  readonly events = { bytes: 0, allow: jest.fn() };
  readonly ledger = new MemoryLedger({
    host: {
      plan: () => ({
        ...fixedMemory().plan(),
        limitBytes: 128 * MIB,
        usable: { heapBytes: Infinity, totalBytes: 64 * MIB },
      }),
      usedBytes: () => this.usedBytes,
    },
    scheduler: this.#scheduler,
    probe: { ...NO_PROBE, log: (_level, _text, fields) => void this.warnings.push(fields) },
    state: () => ({ heapBytes: 0, nativeBytes: this.stateBytes }),
    responses: this.responses,
    events: this.events,
    requestCopies: 4,
    streamBytes: 0,
  });

  constructor() {
    this.ledger.caches.add(this.cache);
  }

  #fill(bytes: number): void {
    this.cache.bytes = bytes;
  }

  send(
    length: number | null,
    account = this.ledger.requests.account(),
    method = PUT,
    received = 0,
  ) {
    const call: Call = {
      state: 'waiting',
      ticket: account.ticket(method, {
        admitted: () => void (call.state = 'admitted'),
        abort: (code, text) => void (call.state = `${code} ${text}`),
      }),
    };
    if (call.ticket.admits(received, length)) call.state = 'admitted';
    return call;
  }

  many(count: number, ...request: Parameters<Server['send']>): Call[] {
    return Array.from({ length: count }, () => this.send(...request));
  }

  run(): void {
    for (const task of this.#tasks.splice(0)) task();
  }

  pass(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) this.ledger.poll((this.nowMs += 100));
  }
}

const reader = () => ({ hasUnreadBytes: false, admitted: jest.fn(), evicted() {} });

function tally(calls: readonly Call[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { state } of calls) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}

test('unread input gets less as the stored data grows, but always some', () => {
  const server = new Server();
  const limits = [0, 16, 64].map((mib) => {
    server.stateBytes = mib * MIB;
    server.pass(100);
    return server.ledger.requests.unreadBytesMax / MIB;
  });
  expect(limits).toEqual([16, 12, 8]);
});

describe('large requests', () => {
  test('wait in order of arrival, and are refused only if the unread parts do not fit either', () => {
    const server = new Server();
    const calls = server.many(300, MIB);
    expect(tally(calls)).toEqual({ admitted: 6, waiting: 256, [TOO_MANY]: 38 });
    expect(server.send(100).state).toBe('admitted');
    calls[2]?.ticket.release();
    server.run();
    expect(calls.slice(6, 8).map(({ state }) => state)).toEqual(['admitted', 'waiting']);
  });

  test('get less as the state, the clients and the responses take more', () => {
    const server = new Server();
    server.stateBytes = 16 * MIB;
    server.responses.reserve(reader(), 4 * MIB);
    server.ledger.clients.charge('host', '', { evict() {} }).grow(0, 8 * MIB);
    server.pass(100);
    expect(tally(server.many(10, MIB))).toEqual({ admitted: 3, waiting: 7 });
  });

  test('one that needs more than its share runs alone, and one that cannot fit is too large', () => {
    const server = new Server();
    const tooLarge = `${Status.INVALID_ARGUMENT} ${EtcdError.REQUEST_TOO_LARGE}`;
    expect(tally(server.many(2, 17 * MIB))).toEqual({ [tooLarge]: 2 });
    expect(server.warnings).toMatchObject([{ 'needed-bytes': 68 * MIB, 'free-bytes': 64 * MIB }]);
    expect(tally(server.many(2, 13 * MIB))).toEqual({ admitted: 1, waiting: 1 });
  });

  test("one within etcd's default limit is served even if the data exceeds the memory", () => {
    const server = new Server();
    server.stateBytes = 100 * MIB;
    server.pass(100);
    expect(server.send(2 * MIB).state).toBe('admitted');
  });

  test('one of unknown length reserves for the default limit, until it is complete', () => {
    const server = new Server();
    const calls = server.many(5, null, undefined, PUT, 20 * KIB);
    expect(tally(calls)).toEqual({ admitted: 3, waiting: 2 });
    for (const call of calls.slice(0, 2)) call.ticket.delivered(30 * KIB);
    server.run();
    expect(tally(calls)).toEqual({ admitted: 4, waiting: 1 });
  });

  test('a sender that has stalled is refused only if others wait, and a slow one is not', () => {
    const server = new Server();
    const [slow, ...stalled] = server.many(6, MIB) as [Call, ...Call[]];
    let received = 0;
    const trickle = (seconds: number): void => {
      for (let i = 0; i < seconds; i++) {
        slow.ticket.admits((received += 8 * KIB), MIB);
        server.pass(1_000);
      }
    };
    trickle(20);
    expect(tally(stalled)).toEqual({ admitted: 5 });
    const next = server.send(MIB);
    trickle(1);
    expect([slow.state, next.state]).toEqual(['admitted', 'admitted']);
    expect(tally(stalled)).toEqual({ [TOO_MANY]: 5 });
  });

  test('no request waits for more than 30 seconds', () => {
    const server = new Server();
    const calls = server.many(8, MIB);
    for (let second = 1; second <= 31; second++) {
      expect(tally(calls)).toEqual({ admitted: 6, waiting: 2 });
      for (const { ticket } of calls.slice(0, 6)) ticket.admits(second * 16 * KIB, MIB);
      server.pass(second === 1 ? 100 : 1_000);
    }
    expect(tally(calls)).toEqual({ admitted: 6, [TOO_MANY]: 2 });
  });

  test('calls that wait for other clients do not block the queue, and are not ended', () => {
    const server = new Server();
    const locks = server.many(6, MIB);
    for (const { ticket } of locks) ticket.delivered(MIB);
    const next = server.send(MIB);
    server.pass(9_000);
    expect(next.state).toBe('waiting');
    server.pass(2_000);
    expect(tally([...locks, next])).toEqual({ admitted: 7 });
  });
});

describe('small requests', () => {
  test('a flood is refused, but not its renewals or other connections', () => {
    const server = new Server();
    const flood = server.ledger.requests.account();
    expect(tally(server.many(2_000, 10 * KIB, flood))).toEqual({
      admitted: 1_340,
      [TOO_MANY]: 660,
    });
    expect(server.send(10, flood, KEEP_ALIVE).state).toBe('admitted');
    expect(tally(server.many(100, 10 * KIB, server.ledger.requests.account()))).toEqual({
      admitted: 100,
    });
  });

  test('unread responses count, and only those of reads are refused', () => {
    const server = new Server();
    const slow = server.ledger.requests.account();
    const gets = server.many(2_000, 10, slow, RANGE);
    const write = server.send(10, slow, '/etcdserverpb.KV/Txn');
    const tinyGet = server.send(10, slow, RANGE);
    for (const { ticket } of gets) ticket.responds(30 * KIB);
    expect(tally(gets)).toEqual({ admitted: 918, [TOO_MANY]: 1_082 });
    expect(server.ledger.requests.bytes).toBeLessThan(64 * MIB);
    server.ledger.setAside(8 * MIB);
    expect([write.ticket.responds(60 * KIB), tinyGet.ticket.responds(100)]).toEqual([true, true]);
    expect(server.send(10, undefined, RANGE).ticket.responds(60 * KIB)).toBe(true);
  });

  test('a full link still carries tiny requests', () => {
    const link = new Server().ledger.requests.account();
    while (link.admits(10 * KIB)) link.hold(10 * KIB);
    expect(link.admits(100)).toBe(true);
  });
});

test('a scan reads fewer rows at once if little is free', () => {
  const server = new Server();
  expect([server.ledger.scanRows(KIB), server.ledger.scanRows(MIB)]).toEqual([16 * KIB, 16]);
  server.stateBytes = 60 * MIB;
  server.pass(100);
  expect(server.ledger.scanRows(MIB)).toBe(8);
});

test('unread events get a third of what is free, and take it from requests', () => {
  const server = new Server();
  server.stateBytes = 16 * MIB;
  server.events.bytes = 10 * MIB;
  server.pass(100);
  expect(server.events.allow).toHaveBeenLastCalledWith(16 * MIB);
  expect(server.ledger.roomBytes).toBe(38 * MIB);
});

describe('caches and the backstop', () => {
  test('caches give way to data and requests, and grow again', () => {
    const server = new Server();
    server.pass(100);
    expect(server.cache.bytes).toBe(16 * MIB);
    server.stateBytes = 40 * MIB;
    server.pass(100);
    expect(server.cache.bytes).toBe(12 * MIB);
    const release = server.ledger.setAside(20 * MIB);
    expect(server.cache.bytes).toBe(2 * MIB);
    release();
    server.pass(100);
    expect(server.cache.bytes).toBe(12 * MIB);
  });

  test('a high measured usage empties the caches and delays large requests, but refuses nothing', () => {
    const server = new Server();
    server.pass(100);
    server.usedBytes = 112 * MIB;
    server.pass(1_500);
    expect(server.cache.bytes).toBe(0);
    const calls = server.many(6, MIB);
    expect(tally(calls)).toEqual({ admitted: 1, waiting: 5 });
    expect(tally(server.many(500, 10 * KIB))).toEqual({ admitted: 500 });
    const readers = [reader(), reader()];
    const outcomes = readers.map((one) => server.responses.reserve(one, 3 * MIB));
    expect(outcomes).toEqual(['granted', 'queued']);
    expect(server.ledger.stateShare()).toBe(0);
    server.usedBytes = 52 * MIB;
    server.pass(100);
    server.run();
    expect(readers[1]?.admitted).toHaveBeenCalled();
    expect(tally(calls)).toEqual({ admitted: 5, waiting: 1 });
  });
});

test('any sequence of calls stays near the room, serves every waiter, and returns all memory', () => {
  const seed = testSeed(process.env);
  const random = new Random(seed);
  const server = new Server();
  const accounts = Array.from({ length: 8 }, () => server.ledger.requests.account());
  const pick = <T>(items: readonly T[]): T =>
    items[Math.floor(random.fraction() * items.length)] as T;
  let open: (Call & { length: number })[] = [];
  const advance = (call: (typeof open)[number]): void => {
    if (call.state !== 'admitted' || !call.ticket.admits(call.length, call.length)) return;
    call.ticket.delivered(call.length);
    if (call.ticket.responds(pick([10, 60 * KIB]))) call.ticket.release();
    call.state = 'done';
  };
  for (let step = 0; step < 20_000; step++) {
    const length = pick([10, 16 * KIB, 17 * KIB, 300 * KIB, 2 * MIB, 3 * MIB]);
    const call = server.send(length, pick(accounts), pick([PUT, RANGE, KEEP_ALIVE]));
    open.push(Object.assign(call, { length }));
    if (step % 2 === 0) advance(pick(open));
    if (step % 7 === 0) Object.assign(pick(open), { state: 'canceled' }).ticket.release();
    if (step % 100 === 0) server.pass(100);
    server.run();
    open = open.filter(({ state }) => state === 'admitted' || state === 'waiting');
    expect([seed, server.ledger.requests.bytes <= 1.4 * 64 * MIB]).toEqual([seed, true]);
  }
  for (let round = 0; round < open.length; round++) {
    for (const call of open) advance(call);
    server.run();
  }
  expect([seed, server.ledger.requests.bytes, tally(open)['waiting']]).toEqual([
    seed,
    0,
    undefined,
  ]);
});

test.each([128, 256, 512, 1_024, 65_536])(
  'each part of a plan for %i MiB includes the next',
  (mib) => {
    const limits = { totalBytes: mib * MIB, heapBytes: 256 * MIB };
    for (const { usable, lasting, state } of [memberPlan(limits), gatewayPlan(limits)]) {
      expect(usable.totalBytes).toBeLessThan(limits.totalBytes);
      expect(usable.totalBytes - lasting.totalBytes).toBeGreaterThan(4 * MIB);
      expect(lasting.totalBytes).toBeGreaterThanOrEqual(state.totalBytes);
    }
  },
);
