import { PacedConnection, type PacedTransport } from './paced-connection.js';
import { VirtualLoop } from './testing/virtual-loop.js';

/** The server reads 10,000 calls per second. */
const CALL_MS = 0.1;
const CALLS_PER_READ = 256;
/** A lease of 10 s is renewed after a third of that. */
const RENEWAL_MARGIN_MS = 6_600;

class Client implements PacedTransport {
  isSuspended = false;
  suspendedMs = 0;
  served = 0;
  /** The most calls that wait during a suspension, and are sent after it. */
  waitingMax = 0;
  /** The longest time for which a call, and thus a renewal, was unread. */
  worstMs = 0;
  /** The arrival times of the unread calls. */
  readonly #calls: number[] = [];
  readonly #loop: VirtualLoop;
  readonly #paced: PacedConnection;
  #due = 0;

  constructor(
    loop: VirtualLoop,
    readonly address: string,
    public perSecond: number,
    readonly isSuspendable = true,
  ) {
    this.#loop = loop;
    this.#paced = new PacedConnection(loop.input, this);
  }

  get unread(): PacedTransport['unread'] {
    return this.#calls.length > 0 ? 'buffered' : 'none';
  }

  send(elapsedMs: number): void {
    this.#due += (this.perSecond * elapsedMs) / 1_000;
    if (this.isSuspended) {
      this.#due = Math.min(this.#due, this.waitingMax);
      return void (this.suspendedMs += elapsedMs);
    }
    const wasEmpty = this.#calls.length === 0;
    for (; this.#due >= 1; this.#due--) this.#calls.push(this.#loop.nowMs);
    if (wasEmpty && this.#calls.length > 0) this.#paced.received();
  }

  read(): number {
    const calls = this.#calls.splice(0, CALLS_PER_READ);
    this.worstMs = Math.max(this.worstMs, this.#loop.nowMs - (calls[0] ?? 0));
    this.#loop.work(calls.length * CALL_MS);
    this.served += calls.length;
    return calls.length;
  }

  setSuspended(isSuspended: boolean): void {
    this.isSuspended = isSuspended;
  }

  close(): void {
    throw new Error('the connection was closed');
  }
}

function setUp(size: number, perSecond: number, isSuspendable = true) {
  const loop = new VirtualLoop();
  const fleet = Array.from(
    { length: size },
    (_, i) => new Client(loop, `host${i}:1`, perSecond / size, isSuspendable),
  );
  const bystander = new Client(loop, 'other:1', 10);
  const run = (ms: number): void =>
    loop.run(ms, (elapsedMs) => [...fleet, bystander].forEach((one) => one.send(elapsedMs)));
  const total = (of: (client: Client) => number): number =>
    fleet.reduce((sum, client) => sum + of(client), 0);
  return { loop, fleet, bystander, run, total };
}

describe.each([1, 100])('with %i connections', (size) => {
  test('a load near the capacity suspends none, and leaves no timer', () => {
    const { loop, run, total } = setUp(size, 9_500);
    run(5_000);
    expect(total((one) => one.suspendedMs)).toBe(0);
    loop.run(500);
    expect(loop.hasTimers).toBe(false);
  });

  test('a storm delays neither renewals nor a bystander, and leaves no trace', () => {
    const { loop, fleet, bystander, run, total } = setUp(size, 30_000);
    run(20_000);
    expect(loop.longestMs).toBeLessThan(100);
    expect(Math.max(...fleet.map((one) => one.worstMs))).toBeLessThan(RENEWAL_MARGIN_MS);
    expect(Math.min(...fleet.map((one) => one.served))).toBeGreaterThan(50_000 / size);
    expect(bystander.suspendedMs).toBe(0);
    expect(bystander.worstMs).toBeLessThan(1_000);
    expect(loop.overloaded.get('call')).toBe(1);

    for (const client of fleet) client.perSecond = 4_000 / size;
    run(4_000);
    const suspendedMs = total((one) => one.suspendedMs);
    run(6_000);
    expect(total((one) => one.suspendedMs)).toBe(suspendedMs);
    expect(loop.overloaded.get('call')).toBe(0);
  });

  test('none is suspended if it may need a new stream for its renewals', () => {
    const { bystander, run, total } = setUp(size, 30_000, false);
    run(5_000);
    expect(total((one) => one.suspendedMs)).toBe(0);
    expect(bystander.worstMs).toBeLessThan(1_000);
  });
});

test.each([
  [1, 5, 1_200],
  [100, 5, 10_200],
  [100, 80, 10_200],
])(
  '%i suspended connections resume while other work takes %i ms of each iteration, within %i ms',
  (size, workMs, withinMs) => {
    const { loop, fleet, total } = setUp(size, 0);
    const suspended = (): number => total((one) => Number(one.isSuspended));
    loop.work(200);
    loop.input.submit('other:1', 'read', { run() {}, drop() {}, hasLeft: () => false });
    for (const client of fleet) loop.input.suspensions.suspend(client, 100);
    loop.run(withinMs / 2, () => loop.work(workMs));
    expect(suspended()).toBeGreaterThan(0);
    loop.run(withinMs / 2, () => loop.work(workMs));
    expect(suspended()).toBe(0);
  },
);

test('calls that have waited in their clients do not delay renewals, and each client has its turn', () => {
  const { fleet, run } = setUp(300, 30_000);
  for (const client of fleet) client.waitingMax = 1_000;
  run(40_000);
  for (const client of fleet) client.served = 0;
  run(40_000);
  expect(Math.max(...fleet.map((one) => one.worstMs))).toBeLessThan(RENEWAL_MARGIN_MS);
  expect(Math.min(...fleet.map((one) => one.served))).toBeGreaterThan(500);
});

test('late reads of connections without renewals do not keep others suspended', () => {
  const { loop, bystander, run } = setUp(100, 30_000, false);
  run(2_000);
  loop.input.suspensions.suspend(bystander, 100);
  expect(bystander.isSuspended).toBe(true);
  run(1_200);
  expect(bystander.isSuspended).toBe(false);
});

test('late reads that no suspension reduces keep a connection suspended for a limited time', () => {
  const { loop, fleet, bystander, run } = setUp(100, 30_000);
  // The messages of open streams are not calls.
  for (const client of fleet) {
    const read = client.read.bind(client);
    client.read = () => {
      read();
      return 0;
    };
  }
  run(2_000);
  loop.input.suspensions.suspend(bystander, 100);
  run(7_000);
  expect(bystander.suspendedMs).toBeGreaterThan(2_000);
  expect(bystander.isSuspended).toBe(false);
});

test('a server with idle time suspends no connection', () => {
  const { loop, fleet, run } = setUp(1, 1_000);
  run(1_000);
  loop.input.suspensions.suspend(fleet[0] as Client, 100);
  expect(fleet[0]?.isSuspended).toBe(false);
});
