/** The locks, lists, failover and logins of the clients in `examples/http`. `ALL=1` adds Go. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { Client, prefix } from '@conclave/sdk';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { driverCommand } from '../testing/http-clients/driver-command.js';
import { TestProcess, until } from '../testing/process.js';

jest.setTimeout(900_000);

/** Compiling Go's HTTP client takes longer than the tests. */
const LANGUAGES = isExhaustive ? ['python', 'go'] : ['python'];
const WAITERS = 200;
const FIRST_HOLDER = 'the-holder-before-all-waiters';

let cluster: TestCluster;
let admin: Client;
let driver: TestProcess;
/** The proxy serves the endpoints `/a` and `/b`. A frozen one accepts requests, and never responds. */
let frozen: string[];
/** The status and the URL of each response. */
let responses: string[];
/** The proxy responds with 503 to the requests that this function selects. */
let isRejected: (line: string) => boolean;
/** When each request has arrived. */
let arrivalsMs: number[];
/** The IDs of the requests that have waited for a lock. */
const awaited = new Set<string | null>();

const proxy = createServer((incoming, outgoing) => {
  const { method, headers, url = '' } = incoming;
  arrivalsMs.push(performance.now());
  if (isRejected(`${method} ${url}`)) return void outgoing.writeHead(503).end();
  if (frozen.includes(url.charAt(1))) return;
  if (url.includes('wait=')) awaited.add(new URLSearchParams(url.split('?')[1]).get('id'));
  const sent = request(
    cluster.members[0]!.clientUrl + url.slice(2),
    { method, headers },
    (response) => {
      if (frozen.includes(url.charAt(1))) return void response.resume();
      responses.push(`${response.statusCode} ${method} ${url}`);
      pipeline(response, outgoing.writeHead(response.statusCode!, response.headers), () => {});
    },
  );
  outgoing.on('close', () => url.includes('wait=') && sent.destroy());
  incoming.pipe(sent).on('error', () => outgoing.destroy());
});

const loginFile = (): string => join(cluster.directory, 'login');
const count = (pattern: RegExp): number => responses.filter((line) => pattern.test(line)).length;
const printed = (line: string): Promise<void> =>
  until(`the driver prints ${line}`, () => driver.output.includes(`${line}\n`));

async function addUser(name: string): Promise<void> {
  await admin.auth.addUser(name, 'secret');
  await admin.auth.grantRole(name, 'root');
}

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
  const user = { name: 'root', password: 'secret' };
  admin = new Client({ endpoints: cluster.endpoints, user, timeoutMs: 60_000 });
  await addUser('root');
  await admin.auth.enable();
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
});
beforeEach(async () => {
  [frozen, responses, arrivalsMs] = [[], [], []];
  isRejected = () => false;
  awaited.clear();
  writeFileSync(loginFile(), 'root:secret\n');
  await admin.kv.delete(prefix(''));
});
afterEach(() => driver?.stop());
afterAll(async () => {
  proxy.close().closeAllConnections();
  admin?.close();
  await cluster?.stop();
});

describe.each(LANGUAGES)('in %s', (language) => {
  let command: [string, ...string[]];
  beforeAll(async () => (command = await driverCommand(language, cluster.directory)));

  function start(scenario: string): TestProcess {
    const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const env = { ENDPOINTS: `${url}/a,${url}/b`, LOGIN_FILE: loginFile(), no_proxy: '127.0.0.1' };
    return (driver = new TestProcess(command[0], [...command.slice(1), scenario], env));
  }

  /** Returns a check that the registration and the lock are renewed again, and have never expired. */
  async function serve(): Promise<() => Promise<void>> {
    start('serve');
    await until('all keys exist', async () => (await admin.kv.count(prefix(''))) === 2);
    await Promise.all([printed('held'), printed('config 0')]);
    const { revision } = await admin.kv.list(prefix(''));
    return async () => {
      responses = [];
      await until(
        'both are renewed',
        () => count(/^204 POST.*locks.*jobs/) * count(/^204.*renew.*services/) > 0,
      );
      expect((await admin.kv.list(prefix(''))).revision).toBe(revision);
      expect(driver.output).not.toContain('lost\n');
    };
  }

  test(`${WAITERS} waiters get the lock in turn, with two requests each`, async () => {
    await admin.kv.put('jobs/count', '');
    const lock = `/api/locks/jobs/lock?ttl=600&id=${FIRST_HOLDER}`;
    const held = await fetch(cluster.members[0]!.clientUrl + lock, {
      method: 'PUT',
      headers: { authorization: `Basic ${btoa('root:secret')}` },
    });
    expect(held.ok).toBe(true);
    start('queue');
    await until('all are waiting', () => awaited.size >= WAITERS, 300_000);
    await admin.kv.delete(`jobs/lock/${FIRST_HOLDER}`);
    await driver.ended;
    const { entries } = await admin.kv.list(prefix('jobs/'));
    expect(entries.map(({ key, value }) => [key, value.length])).toEqual([['jobs/count', WAITERS]]);
    expect(count(/^412/)).toBe(0);
    expect(count(/^(?!423).*locks/)).toBe(2 * WAITERS);
  });

  test('a holder that has not noticed its loss neither writes nor releases its successor', async () => {
    await start('lose').ended;
    expect(driver.output).toBe('timeout\nrejected true\n');
    expect(await admin.kv.get('jobs/late')).toBeNull();
    const { entries } = await admin.kv.list(prefix('jobs/lock/'));
    expect(entries.map((entry) => entry.text())).toEqual(['successor']);
  });

  test('a list has all pages in order', async () => {
    for (const key of ['a/1', 'b', 'c/1'])
      await admin.kv.put(`jobs/${key}`, Buffer.alloc(600_000, 0xff));
    await start('level').ended;
    expect(driver.output).toBe('jobs/a/ folder\njobs/b 600000\njobs/c/ folder\n');
  });

  test('keys survive one frozen endpoint, and the lock signals its loss if all are frozen', async () => {
    const expectRenewals = await serve();
    frozen = ['a'];
    await expectRenewals();
    frozen = ['a', 'b'];
    await printed('lost');
  });

  test('a renewal by the program leaves a frozen endpoint early', async () => {
    frozen = ['a'];
    await start('renew').ended;
    expect(driver.output).toContain('renewed false\n');
    expect(arrivalsMs[1]! - arrivalsMs[0]!).toBeLessThan(8_000);
  });

  test('the delay between attempts stays well below a short TTL', async () => {
    isRejected = () => true;
    start('compete');
    await until('the delay has stopped growing', () => arrivalsMs.length >= 12);
    // Without the limit, each of these delays is at least a second.
    const delaysMs = arrivalsMs.slice(6).map((atMs, i) => atMs - arrivalsMs[i + 5]!);
    expect(Math.min(...delaysMs)).toBeLessThan(800);
  });

  test('the release of a lock with a long TTL outlasts a short outage', async () => {
    let endMs: number | undefined;
    isRejected = (line) =>
      line.startsWith('DELETE') &&
      count(/^204 PUT/) > 0 &&
      performance.now() < (endMs ??= performance.now() + 6_000);
    await start('release').ended;
    const keys = await admin.kv.count(prefix('jobs/lock/'));
    expect({ endMs, keys }).toEqual({ endMs: expect.any(Number), keys: 0 });
  });

  test('a service outlasts a late password and a change of its user', async () => {
    await addUser('app');
    writeFileSync(loginFile(), 'app:secret');
    const expectRenewals = await serve();
    await admin.auth.setPassword('app', 'new');
    proxy.closeAllConnections();
    await until('the stream is rejected', () => count(/^401.*events/) > 0);
    await printed('stale true');
    expect(driver.output).not.toContain('stale false');
    writeFileSync(loginFile(), 'app:new');
    await printed('stale false');
    writeFileSync(loginFile(), 'root:secret');
    await admin.auth.deleteUser('app');
    await expectRenewals();
    await admin.kv.put('config/a', '');
    await printed('config 1');
  });

  test('a password that has never been accepted fails at once', async () => {
    writeFileSync(loginFile(), 'root:wrong');
    await start('level').ended;
    expect([driver.output, responses.length]).toEqual([expect.stringContaining('401'), 1]);
  });
});
