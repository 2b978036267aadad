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
  /** The jobs that have not succeeded since the last fault. */
  readonly #idle = new Set<string>();
  readonly #jobs = new Map<string, Promise<void>>();
  #isOver = false;

  constructor() {
    for (const [i, driver] of drivers.entries()) {
      this.#repeat(`${driver.name} transfer`, () => this.#transfer(driver, i + 1));
      this.#repeat(`${driver.name} lock`, () => this.#hold(driver));
      this.#repeat(`${driver.name} increment`, async () => {
        this.counts.push(await driver.call({ op: 'increment', key: 'app/count' }));
        return true;
      });
    }
  }

  async everyJobSucceeds(): Promise<void> {
    for (const name of this.#jobs.keys()) this.#idle.add(name);
    const done = until('every job succeeds', () => this.#idle.size === 0, PROGRESS_MS);
    await Promise.race([
      ...this.#jobs.values(),
      done.catch(() => expect([...this.#idle]).toEqual([])),
    ]);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#jobs.values());
  }

  #repeat(name: string, job: () => Promise<boolean>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isOver) {
        const wasIdle = this.#idle.has(name);
        if ((await job()) && wasIdle) this.#idle.delete(name);
      }
    };
    const running = loop();
    // The next wait reports the failure.
    running.catch(() => undefined);
    this.#jobs.set(name, running);
  }

  async #transfer(driver: Driver, amount: number): Promise<boolean> {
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
    return isApplied;
  }

  async #hold(driver: Driver): Promise<boolean> {
    const lock = driver.start({ op: 'lock', name: 'app/lock', ttl: TTL });
    const token = await lock.held();
    const previous = Number((await driver.get('app/token')).value);
    expect(previous).toBe(this.tokens.at(-1) ?? 0);
    expect(token).toBeGreaterThan(previous);
    await driver.call({ op: 'put', key: 'app/token', value: String(token), lock: lock.id });
    this.tokens.push(token);
    await lock.cancel();
    return true;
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
