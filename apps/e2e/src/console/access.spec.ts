/** Console login and permissions, on a secured cluster behind gateways. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type Server, createServer } from 'node:http';
import { type AddressInfo, createServer as listenFor } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ConsolePage } from '../testing/console/console-page.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, isReady, until } from '../testing/process.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';

jest.setTimeout(600_000);
const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let page: ConsolePage | null = null;
/** A gateway that does not require client certificates, which the browser lacks. */
const open = { url: '', process: null as unknown as TestProcess };

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    tls: 'per-process',
    flags: ['--client-cert-auth', '--bcrypt-cost=4'],
    gatewayFlags: () => ['--client-cert-auth'],
  });
  const [port] = await freePorts(1);
  open.url = `https://127.0.0.1:${port}`;
  await cluster.pki.certify('g2');
  open.process = startOpen();
  await until('the other gateway serves', () => isReady(open.process));
  await ctl('role add app', 'role grant-permission app --prefix=true readwrite app/');
  for (const user of ['root', 'client']) {
    await ctl(`user add ${user} --no-password`, `user grant-role ${user} root`);
  }
  for (const user of ['ann', 'bob']) await ctl(`user add ${user}:secret`);
  await ctl('user grant-role bob root', 'auth enable');
});

/** Resets the user, which the previous test may have changed. */
beforeEach(() => ctl('user delete ann', 'user add ann:secret', 'user grant-role ann app'));

afterEach(async () => {
  // Skip the check for page errors, which would obscure a test's own failure.
  await page?.browser.close();
  page = null;
});

afterAll(() => cluster?.stop());

function startOpen(): TestProcess {
  return cluster.spawnGateway('g2', open.url, cluster.pki.openServerFlags('g2'));
}

async function ctl(...commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    const args = ['--command-timeout=15s', ...command.split(' ')];
    const result = await cluster.etcdctlWithTls(cluster.gatewayUrl, args);
    if (result.code !== 0) throw new Error(`${command}: ${result.stderr}`);
  }
}

async function loggedIn(name: string, at: string, url = open.url): Promise<ConsolePage> {
  page = await ConsolePage.open(url, at);
  await page.waitForText('This cluster requires authentication');
  await page.logIn(name, 'secret');
  return page;
}

/** Closes the page, and ignores the browser's errors about lost connections. */
async function closeAfterBreaks(closing: ConsolePage): Promise<void> {
  const { errors } = closing.browser;
  const others = errors.filter((text) => !/WebSocket|ERR_CONNECTION/.test(text));
  errors.splice(0, errors.length, ...others);
  await closing.close();
}

withBrowser(
  'a password login returns to the requested route, and stores nothing in the browser',
  async () => {
    page = await ConsolePage.open(open.url, 'access?who=ann&key=app/x');
    await page.waitForText('This cluster requires authentication');
    await page.saveScreenshots('login');
    expect(await page.violations()).toEqual([]);
    await page.fill('Username', 'ann');
    await page.fill('Password', 'wrong');
    await page.click('Log in');
    await page.waitForText('Invalid username or password');
    await page.logIn('ann', 'secret');
    await page.waitForText('Allowed: role app allows reading keys with prefix app/');
    expect(await page.browser.evaluate('location.hash')).toBe('#/access?who=ann&key=app/x');
    const kept = `indexedDB.databases().then((bases) => JSON.stringify([
    document.cookie, { ...localStorage }, { ...sessionStorage }, bases, history.state, window.name]))`;
    expect(await page.browser.evaluate(kept)).toBe('["",{},{},[],null,""]');
    const names = `performance.getEntriesByType('resource').map(({ name }) => name).join()`;
    expect(await page.browser.evaluate(names)).not.toMatch(/secret|token/);
    await page.close();
  },
);

withBrowser(
  'a revoked permission is reported on an open page, which still shows the rest',
  async () => {
    const looking = await loggedIn('bob', 'access');
    await looking.waitForText('Authentication enabled');
    await ctl('user grant-role bob app', 'user revoke-role bob root');
    await looking.waitForText('Logged in as bob');
    await looking.waitForText('Managing users and roles requires the root role');
    await looking.waitForText(/app\s+read and write keys with prefix app\//);
    await looking.saveScreenshots('access-own');
    await looking.close();
  },
);

withBrowser(
  'a value disappears when its permission is revoked, and the layout remains',
  async () => {
    await ctl('put app/x 1');
    const looking = await loggedIn('ann', 'keys?key=app/x');
    await looking.waitForText('View as');
    await ctl('user revoke-role ann app');
    await looking.waitForText('User ann does not have the required role');
    await until('the value is gone', async () => !(await looking.text()).includes('View as'));
    await ctl('user grant-role ann app');
    await looking.waitForText('View as');
    await looking.close();
  },
);

withBrowser('a read-only user is offered no changes, and sees why', async () => {
  await ctl('role add reader', 'role grant-permission reader --prefix=true read app/');
  await ctl('put app/x 1', 'user revoke-role ann app', 'user grant-role ann reader');
  const looking = await loggedIn('ann', 'keys?at=app/&key=app/x');
  const held = ['Edit', 'Move', 'Lease', 'Delete', 'New key', 'Import', 'Delete all'];
  const isHeld = `[...document.querySelectorAll('button:disabled')].map((one) =>
    one.textContent + ': ' + one.title).sort().join()`;
  const why = 'Permission denied: role reader grants read-only access';
  const said = held.map((name) => `${name}: ${why}`);
  await until('changes are not offered', async () => {
    return (await looking.browser.evaluate(isHeld)) === said.sort().join();
  });
  await ctl('user grant-role ann app');
  await looking.click('Edit');
  await looking.close();
});

withBrowser('a password change requires a new login at the same route', async () => {
  const looking = await loggedIn('ann', 'access?who=ann&key=app/x');
  await looking.waitForText('Allowed');
  await ctl('user delete ann', 'user add ann:other', 'user grant-role ann app');
  await looking.waitForText('user ann was deleted or its password was changed');
  await looking.fill('Username', 'ann');
  await looking.fill('Password', 'other');
  await looking.click('Log in');
  await looking.waitForText('Allowed: role app allows reading keys with prefix app/');
  await looking.close();
});

withBrowser('a WebSocket is accepted only from the same origin', async () => {
  const foreign: Server = createServer((_, response) => {
    response.setHeader('Content-Type', 'text/html');
    response.end('<p>foreign</p>');
  });
  await new Promise<void>((resolve) => foreign.listen(0, '127.0.0.1', resolve));
  const dialled = `new Promise((resolve) => {
    const socket = new WebSocket('${open.url.replace('https', 'wss')}/conclave/calls');
    socket.onopen = () => resolve('open');
    socket.onerror = () => resolve('refused');
  })`;
  page = await ConsolePage.open(open.url);
  await page.waitForText('This cluster requires authentication');
  expect(await page.browser.evaluate(dialled)).toBe('open');
  await page.browser.goTo(`http://127.0.0.1:${(foreign.address() as AddressInfo).port}/`);
  await page.waitForText('foreign');
  expect(await page.browser.evaluate(dialled)).toBe('refused');
  foreign.close();
  foreign.closeAllConnections();
});

/**
 * Returns the URL of a tunnel to the gateway that presents the certificate of `name`. Headless
 * Chromium reads client certificates only from the system store.
 */
async function certified(name: string): Promise<{ readonly url: string; close(): void }> {
  const { certFile, keyFile } = cluster.pki.files(name);
  const files = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const port = Number(new URL(cluster.gatewayUrl).port);
  const tunnel = listenFor((near) => {
    const far = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...files });
    near.on('error', () => far.destroy()).on('close', () => far.destroy());
    far.on('error', () => near.destroy()).on('close', () => near.destroy());
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((resolve) => tunnel.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(tunnel.address() as AddressInfo).port}`;
  return { url, close: () => void tunnel.close() };
}

const USER = `document.querySelector('.who .user')?.textContent ?? ''`;

withBrowser(
  'a user with a certificate needs no login, and root can toggle authentication with it',
  async () => {
    await cluster.pki.certify('root');
    const tunnel = await certified('root');
    page = await ConsolePage.open(tunnel.url, 'access');
    await page.waitForText('Authentication enabled');
    expect(await page.browser.evaluate(USER)).toBe('root');
    await page.click('Disable authentication');
    await page.click('Disable');
    await page.waitForText('Authentication is disabled');
    // Without certificate authentication, a root user that has no password would be locked out.
    const other = await ConsolePage.open(open.url, 'access');
    await other.click('Enable authentication');
    await other.waitForText('Root password');
    expect(await other.text()).not.toContain('Authentication method');
    await other.close();
    await page.click('Enable authentication');
    await page.waitForText('Authentication method');
    await page.click('Enable');
    await page.waitForText('Authentication enabled');
    expect(await page.browser.evaluate(USER)).toBe('root');
    await page.close();
    tunnel.close();
  },
);

withBrowser('the page reports a gateway restart and a leader failure, and recovers', async () => {
  const looking = await loggedIn('ann', 'access?who=ann&key=app/x');
  await looking.waitForText('Allowed');
  await open.process.stop('SIGKILL');
  await looking.waitForText('The cluster is not responding');
  expect(await looking.text()).toContain('Allowed: role app');
  open.process = startOpen();
  await until(
    'the page recovers',
    async () => !(await looking.text()).includes('is not responding'),
  );
  const leader = await leadingMember();
  await leader.process.stop('SIGKILL');
  await ctl('role grant-permission app read web');
  await looking.waitForText('read web');
  cluster.startMember(leader);
  await closeAfterBreaks(looking);
});

async function leadingMember(): Promise<MemberSlot> {
  for (const member of cluster.members) {
    const { stdout } = await cluster.etcdctlWithTls(member.clientUrl, [
      'endpoint',
      'status',
      '-w',
      'json',
    ]);
    const [{ Status }] = JSON.parse(stdout);
    if (Status.leader === Status.header.member_id) return member;
  }
  throw new Error('no leader');
}

withBrowser('works behind nginx at another path, with the documented configuration', async () => {
  const manual = readFileSync(join(REPO_ROOT, 'docs/reference/http-api.md'), 'utf8');
  const block = /```nginx\n(location [^`]*\/db\/[^`]+)```/.exec(manual)?.[1] ?? '';
  const [port = 0] = await freePorts(1);
  const { certFile, keyFile } = cluster.pki.files('g2');
  const config = `
daemon off; master_process off; pid nginx.pid; error_log stderr; events { worker_connections 1024; }
http { access_log off; client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3;
uwsgi_temp_path t4; scgi_temp_path t5; server { listen 127.0.0.1:${port} ssl;
ssl_certificate ${certFile}; ssl_certificate_key ${keyFile};
${block.replace('http://127.0.0.1:2379', open.url)} } }`;
  const file = join(cluster.directory, 'nginx.conf');
  writeFileSync(file, config);
  const nginx = new TestProcess('nginx', ['-p', cluster.directory, '-c', file]);
  cluster.started.push(nginx);
  // nginx writes this file after it has opened its port. The browser does not retry a page load.
  await until('nginx listens', () => existsSync(join(cluster.directory, 'nginx.pid')));
  const url = `https://127.0.0.1:${port}/db`;
  const looking = await loggedIn('ann', 'access?who=ann&key=app/x', url);
  await looking.waitForText('Allowed: role app allows reading keys with prefix app/');
  await looking.close();
  await nginx.stop();
});
