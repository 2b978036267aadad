/** What every client library must do, through two gateways with TLS and authentication. */
import { prefix } from '@conclave/sdk';
import { AlarmAction, AlarmType, LeaseService, MaintenanceService } from '@conclave/wire';
import { BusyPrefix } from '../testing/conformance/busy-prefix.js';
import {
  CLIENTS,
  type ClientName,
  Driver,
  type Operation,
  driverCommand,
} from '../testing/conformance/driver.js';
import { SecuredSite } from '../testing/conformance/secured-site.js';
import { until } from '../testing/process.js';

/** No lock expires during a test. */
const ttl = 600;
/** A holder notices a loss at its next renewal. */
const SHORT_TTL = 6;

let site: SecuredSite;
const commands = new Map<ClientName, string[]>();
const started: Driver[] = [];
const drivers = {} as Record<ClientName, Driver>;

function start(client: ClientName, settings = {}): Driver {
  started.push(new Driver(client, commands.get(client)!, { ...site.settings, ...settings }));
  return started.at(-1)!;
}

const queued = (name: string, count: number): Promise<void> =>
  until(`${name} has ${count} keys`, async () => (await site.queue(name)).length === count);

async function revokeHolder(name: string): Promise<void> {
  await site.admin.request(LeaseService.leaseRevoke, { ID: (await site.queue(name))[0]!.lease });
}

beforeAll(async () => {
  site = await SecuredSite.start(1);
  for (const client of CLIENTS) {
    commands.set(client, await driverCommand(client, site.cluster.directory));
    drivers[client] = start(client);
  }
});

afterAll(async () => {
  for (const driver of started) driver.signal('SIGKILL');
  await site?.stop();
});

describe.each(CLIENTS)('%s', (client) => {
  const at = (name: string): string => `app/${client}/${name}`;

  test('keys and values are stored as they are', async () => {
    const driver = drivers[client];
    const keys = ['web#1', 'a b+c%2F?', '/../ü\u{1f512}'].map((name) => at(`text/${name}`));
    const entries = keys.map((key, i) => [key, `${i} Zürich\r\n\u0085\u2028data: `] as const);
    for (const [key, value] of entries) await driver.call({ op: 'put', key, value });
    for (const [key, value] of entries) expect((await site.admin.kv.get(key))?.text()).toBe(value);
    expect(await driver.call({ op: 'list', prefix: at('text/') })).toEqual(
      Object.fromEntries(entries),
    );
    expect(await driver.call({ op: 'delete', key: keys[0]! })).toBe(true);
    expect(await driver.call({ op: 'delete', key: keys[0]! })).toBe(false);
    expect((await driver.get(keys[0]!)).value).toBeNull();
  });

  test('of eight writes that depend on a missing key, one is applied', async () => {
    const [driver, key] = [drivers[client], at('claim')];
    const { version } = await driver.get(key);
    const claims = Array.from({ length: 8 }, (_, i) =>
      driver.call({ op: 'put', key, value: String(i), version }),
    );
    const results = await Promise.all(claims);
    expect(results.filter(Boolean)).toHaveLength(1);
    expect((await driver.get(key)).value).toBe(String(results.indexOf(true)));
  });

  test('a transaction is applied whole, and only if its conditions hold', async () => {
    const [driver, a, b] = [drivers[client], at('txn/a'), at('txn/b')];
    for (const key of [a, at('txn/c'), at('txn/old/1')]) await site.admin.kv.put(key, '0');
    const txn = {
      op: 'txn' as const,
      if: await Promise.all(
        [a, b].map(async (key) => ({ key, version: (await driver.get(key)).version })),
      ),
      delete: [at('txn/c')],
      deletePrefixes: [at('txn/old/')],
    };
    expect(await driver.call({ ...txn, put: { [a]: '1', [b]: '1' } })).toBe(true);
    expect(await driver.call({ ...txn, put: { [a]: '2', [b]: '2' } })).toBe(false);
    expect(await driver.call({ op: 'list', prefix: at('txn/') })).toEqual({ [a]: '1', [b]: '1' });
  });

  test('concurrent read-modify-writes lose no update', async () => {
    const increment = (): Promise<number> =>
      drivers[client].call({ op: 'increment', key: at('count') });
    const counts = await Promise.all(Array.from({ length: 8 }, increment));
    expect(counts.sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  });

  test('a waiter that gives up or is canceled leaves the queue', async () => {
    const [driver, name] = [drivers[client], at('busy')];
    const holder = driver.start({ op: 'lock', name, ttl, wait: 1 });
    await holder.held();
    for (const wait of [0, 2])
      expect(await driver.start({ op: 'lock', name, ttl, wait }).error()).toBe('taken');
    await queued(name, 1);
    const waiter = driver.start({ op: 'lock', name, ttl });
    await queued(name, 2);
    await waiter.cancel();
    await queued(name, 1);
    // The holder's own limit on the wait has passed by now.
    expect(await driver.call({ op: 'put', key: at('late'), value: '', lock: holder.id })).toBe(
      true,
    );
    await holder.cancel();
    expect(await site.queue(name)).toEqual([]);
  });

  test('a nested lock and data under the name do not delay a lock', async () => {
    const [driver, name] = [drivers[client], at('tenant')];
    await site.admin.kv.put(`${name}/progress`, '1');
    const nested = drivers.python.start({ op: 'lock', name: `${name}/7`, ttl });
    await nested.held();
    expect(await driver.call({ op: 'leader', name })).toBeNull();
    const holder = driver.start({ op: 'lock', name, ttl, wait: 0 });
    await holder.held();
    expect(await driver.call({ op: 'put', key: at('state'), value: '', lock: holder.id })).toBe(
      true,
    );
    for (const other of Object.values(drivers))
      expect(await other.start({ op: 'lock', name, ttl, wait: 0 }).error()).toBe('taken');
    await Promise.all([holder.cancel(), nested.cancel()]);
  });

  test('a holder that has lost its lock cannot write, and is notified', async () => {
    const [driver, name, key] = [drivers[client], at('lost'), at('guarded')];
    const holder = driver.start({ op: 'lock', name, ttl });
    await holder.held();
    await revokeHolder(name);
    const lock = holder.id;
    expect(await driver.start({ op: 'txn', put: { [key]: '' }, lock }).error()).toBe('lock-lost');
    expect(await driver.start({ op: 'put', key, value: '', lock }).error()).toBe('lock-lost');
    await holder.until(() => holder.events.includes('lost'));
    expect((await driver.get(key)).value).toBeNull();
    holder.requestCancel();
  });

  test('a leader campaigns again after a loss, with a higher token', async () => {
    const [driver, name] = [drivers[client], at('election')];
    const leader = driver.start({ op: 'lead', name, value: client, ttl: SHORT_TTL });
    const token = await leader.held();
    for (const other of Object.values(drivers))
      expect(await other.call({ op: 'leader', name })).toBe(client);
    await revokeHolder(name);
    await leader.until(() => leader.tokens.length > 1);
    expect(leader.events.slice(0, 2)).toEqual([{ token }, 'lost']);
    expect(leader.tokens[1]).toBeGreaterThan(token);
    await leader.cancel();
    expect(await driver.call({ op: 'leader', name })).toBeNull();
  });

  test('a registration exists exactly while its block runs, and fails if it is denied', async () => {
    const [driver, key] = [drivers[client], at('services/1')];
    const registration = driver.start({ op: 'register', key, value: 'address', ttl });
    await registration.until(() => registration.events.length > 0);
    expect((await site.admin.kv.get(key))?.text()).toBe('address');
    await registration.cancel();
    expect((await driver.get(key)).value).toBeNull();
    const denied = driver.start({ op: 'register', key: 'other/1', value: '', ttl });
    expect(await denied.error()).toBe('denied');
    expect(denied.events).toEqual([]);
  });

  test('a wrong password and a missing permission have their own errors', async () => {
    const stranger = start(client, { LOGIN: 'app:wrong' });
    expect(await stranger.start({ op: 'get', key: at('a') }).error()).toBe('unauthenticated');
    expect(await drivers[client].start({ op: 'lock', name: 'other', ttl, wait: 0 }).error()).toBe(
      'denied',
    );
    expect(await drivers[client].start({ op: 'follow', prefix: 'other/' }).error()).toBe('denied');
  });

  test('a program that ends releases everything, and exits', async () => {
    const [driver, name] = [start(client), at('exit')];
    await driver.start({ op: 'lock', name, ttl }).held();
    driver.start({ op: 'lead', name, value: '', ttl });
    driver.start({ op: 'register', key: `${name}/services/1`, value: '', ttl });
    const follower = driver.start({ op: 'follow', prefix: `${name}/` });
    await follower.until(() => Object.keys(follower.events.at(-1) ?? {}).length === 3);
    expect(await driver.close()).toBe(0);
    expect(await site.queue(name)).toEqual([]);
  });
});

test('followers of 20,000 keys reach the newest state after a burst, and keep their locks', async () => {
  const busy = new BusyPrefix(site.admin, 'app/shared/busy/', 20_000);
  await busy.fill();
  const programs = CLIENTS.map((client) => ({
    holder: drivers[client].start({ op: 'lock', name: `app/${client}/follower`, ttl: SHORT_TTL }),
    follower: drivers[client].start({ op: 'await-key', prefix: busy.prefix, key: busy.lastKey }),
  }));
  for (const { holder, follower } of programs) {
    await holder.held();
    await follower.until(() => follower.events.length > 0);
  }
  await busy.change(3_000);
  const { entries } = await site.admin.kv.list(prefix(busy.prefix));
  const newest = Object.fromEntries(entries.map((entry) => [entry.key, entry.text()]));
  for (const { holder, follower } of programs) {
    expect(await follower.result()).toEqual(newest);
    expect(new Set(follower.events)).toEqual(new Set([busy.keys, busy.keys + 1]));
    expect(holder.events).not.toContain('lost');
    await holder.cancel();
  }
});

test('waiters keep their places through a restart of every server, and take over during NOSPACE', async () => {
  const name = 'app/shared/queue';
  const waiters: Operation[] = [];
  for (const client of [CLIENTS[0], ...CLIENTS]) {
    waiters.push(drivers[client].start({ op: 'lock', name, ttl }));
    await queued(name, waiters.length);
  }
  const revisions = (await site.queue(name)).map(({ createRevision }) => createRevision);
  for (const server of [...site.cluster.gateways, ...site.cluster.members]) {
    await server.process.stop('SIGTERM');
    site.restart(server);
    await site.cluster.ready();
  }
  const alarm = { alarm: AlarmType.NOSPACE, memberID: 1n };
  await site.admin.request(MaintenanceService.alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  const tokens = [];
  for (const waiter of waiters) {
    tokens.push(await waiter.held());
    await waiter.cancel();
  }
  await site.admin.request(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  expect(tokens).toEqual(revisions);
});

test('with the first gateway down, exactly one new client gets a lock that it only tries', async () => {
  await site.cluster.gateways[0]!.process.stop('SIGKILL');
  const tries = CLIENTS.map((client) =>
    start(client).start({ op: 'lock', name: 'app/shared/cron', ttl, wait: 0 }),
  );
  for (const one of tries) await one.until(() => one.tokens.length > 0 || one.end !== null);
  const outcomes = tries.map(({ end }) => end?.error ?? 'held');
  expect(outcomes.sort()).toEqual(['held', 'taken', 'taken', 'taken']);
});
