/** Every client library works on the same keys and the same lock, while servers are killed and frozen. */
import { prefix } from '@conclave/sdk';
import { CLIENTS, Driver, PROGRESS_MS, driverCommand } from '../testing/conformance/driver.js';
import { SecuredSite, type ServerSlot } from '../testing/conformance/secured-site.js';
import { until } from '../testing/process.js';

jest.setTimeout(900_000);

const ACCOUNTS = ['app/accounts/a', 'app/accounts/b'] as const;
const TOTAL = 1_000;
/** Longer than any fault, so that every holder keeps its lock. */
const TTL = 60;

let site: SecuredSite;
const drivers: Driver[] = [];

beforeEach(async () => {
  site = await SecuredSite.start(3);
  for (const client of CLIENTS)
    drivers.push(
      new Driver(client, await driverCommand(client, site.cluster.directory), site.settings),
    );
});

afterEach(async () => {
  for (const driver of drivers.splice(0)) driver.signal('SIGKILL');
  await site?.stop();
});

const sumOf = (state: unknown): number =>
  Object.values(state as object).reduce((sum: number, value) => sum + Number(value), 0);

/** The jobs of each client, and what they have observed. */
class Workload {
  readonly tokens: number[] = [];
  readonly counts: number[] = [];
  /** The sum of the transfers that were reported as applied. */
  moved = 0;
  readonly #rounds = { transfer: 0, lock: 0, increment: 0 };
  readonly #loops: Promise<void>[] = [];
  #isOver = false;

  constructor() {
    this.#repeat('transfer', (driver, i) => this.#transfer(driver, i + 1));
    this.#repeat('lock', (driver) => this.#hold(driver));
    this.#repeat('increment', async (driver) => {
      this.counts.push(await driver.call({ op: 'increment', key: 'app/count' }));
    });
  }

  /** Waits for a whole round of each job that has begun after this call. */
  async everyJobSucceeds(): Promise<void> {
    const before = Object.values(this.#rounds);
    const isDone = (): boolean =>
      Object.values(this.#rounds).every((count, i) => count > before[i]! + 1);
    await Promise.race([...this.#loops, until('every job succeeds', isDone, PROGRESS_MS)]);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  /** The clients compete in rounds. In an endless race, the slowest would never win. */
  #repeat(
    name: 'transfer' | 'lock' | 'increment',
    job: (driver: Driver, i: number) => Promise<void>,
  ): void {
    const loop = async (): Promise<void> => {
      for (; !this.#isOver; this.#rounds[name]++) await Promise.all(drivers.map(job));
    };
    const running = loop();
    // The next wait reports the failure.
    running.catch(() => undefined);
    this.#loops.push(running);
  }

  async #transfer(driver: Driver, amount: number): Promise<void> {
    const [from, to] = ACCOUNTS;
    const [a, b] = await Promise.all([driver.get(from), driver.get(to)]);
    const isApplied = await driver.call<boolean>({
      op: 'txn',
      if: [
        { key: from, version: a.version },
        { key: to, version: b.version },
      ],
      put: { [from]: String(Number(a.value) - amount), [to]: String(Number(b.value) + amount) },
    });
    if (isApplied) this.moved += amount;
    else await this.#transfer(driver, amount);
  }

  async #hold(driver: Driver): Promise<void> {
    const lock = driver.start({ op: 'lock', name: 'app/lock', ttl: TTL });
    const token = await lock.held();
    const previous = Number((await driver.get('app/token')).value);
    expect(previous).toBe(this.tokens.at(-1) ?? 0);
    expect(token).toBeGreaterThan(previous);
    await driver.call({ op: 'put', key: 'app/token', value: String(token), lock: lock.id });
    this.tokens.push(token);
    await lock.cancel();
  }
}

test('transfers keep their sum, tokens only rise, and no write is lost or repeated', async () => {
  await site.admin.kv.put(ACCOUNTS[0], String(TOTAL));
  await site.admin.kv.put(ACCOUNTS[1], '0');
  const followers = drivers.map((driver) =>
    driver.start({ op: 'follow', prefix: 'app/accounts/' }),
  );
  const workload = new Workload();
  await workload.everyJobSucceeds();
  const [first, second] = site.cluster.gateways as ServerSlot[];
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    for (const target of [() => first!, () => site.leader(), () => second!]) {
      const server = await target();
      if (signal === 'SIGKILL') await server.process.stop(signal);
      else server.process.kill(signal);
      await workload.everyJobSucceeds();
      if (signal === 'SIGKILL') site.restart(server);
      else server.process.kill('SIGCONT');
      await site.cluster.ready();
    }
  }
  await workload.stop();

  const { moved, counts } = workload;
  const last = { [ACCOUNTS[0]]: String(TOTAL - moved), [ACCOUNTS[1]]: String(moved) };
  const { entries } = await site.admin.kv.list(prefix('app/accounts/'));
  expect(Object.fromEntries(entries.map((entry) => [entry.key, entry.text()]))).toEqual(last);
  expect(counts.sort((a, b) => a - b)).toEqual(counts.map((_count, i) => i + 1));
  for (const follower of followers) {
    const newest = (): Record<string, string> => follower.events.at(-1) as Record<string, string>;
    await follower.until(() => newest()[ACCOUNTS[1]] === String(moved));
    expect(follower.events.filter((state) => sumOf(state) !== TOTAL)).toEqual([]);
  }
});

test('if no server responds, a try-lock does not report the lock as taken', async () => {
  for (const gateway of site.cluster.gateways) await gateway.process.stop('SIGKILL');
  const tries = drivers.map((driver) =>
    driver.start({ op: 'lock', name: 'app/cron', ttl: TTL, wait: 0 }),
  );
  expect(await Promise.all(tries.map((one) => one.error()))).toEqual(
    CLIENTS.map(() => 'unavailable'),
  );
});
