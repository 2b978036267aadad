/**
 * Runs the commands that the console and the discovery page print. `members.spec.ts` runs those of a
 * restore and of a static cluster, and `cli/advice.spec.ts` those of the findings.
 */
import * as fs from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { AuthService, Client, prefix, put } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ArchivedCluster } from '../testing/archived-cluster.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { Browser } from '../testing/console/browser.js';
import { cleanupsAfterEach } from '../testing/console/cleanups.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { Outbox } from '../testing/console/outbox.js';
import { runInShell } from '../testing/console/shell.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, httpGet, isReady, until } from '../testing/process.js';

jest.setTimeout(600_000);
const withBrowser = testWithPrograms('chromium');

const cleanups = cleanupsAfterEach();

/** Replaces the placeholders of a command, and starts it with `endpoint` as its cluster. */
function start(
  command: string,
  folder: string,
  endpoint = '',
  placeholders: Readonly<Record<string, string>> = {},
): TestProcess {
  const line = command.replace(/\b[A-Z][A-Z_\d]+\b/g, (word) => placeholders[word] ?? word);
  const started = runInShell(line, folder, endpoint === '' ? {} : { ETCDCTL_ENDPOINTS: endpoint });
  cleanups.push(() => started.stop());
  return started;
}

/** Returns the output. */
async function succeeds(started: TestProcess): Promise<string> {
  const { code } = await started.ended;
  expect({ code, output: started.output }).toMatchObject({ code: 0 });
  return started.output;
}

async function open(url: string, at: string): Promise<ConsolePage> {
  const page = await ConsolePage.open(url, at);
  cleanups.push(() => page.close());
  return page;
}

interface Site {
  readonly cluster: TestCluster;
  readonly client: Client;
  readonly page: ConsolePage;
  readonly outbox: Outbox;
  /** Starts the command of the page that contains `part`, followed by `more`. */
  readonly typed: (
    part: string,
    more?: string,
    names?: Record<string, string>,
  ) => Promise<TestProcess>;
}

/** Starts a cluster whose members keep backups in its folder `backups`, and opens a page on the first. */
async function startSite(at: string, members = 1): Promise<Site> {
  const cluster = await TestCluster.start({
    members,
    before: async (starting) => {
      for (const one of starting.members)
        one.flags = ['--backup-dir', join(starting.directory, 'backups')];
    },
  });
  cleanups.push(() => cluster.stop());
  const { clientUrl } = cluster.members[0] as MemberSlot;
  const client = new Client({ endpoints: clientUrl, timeoutMs: 60_000 });
  cleanups.push(() => client.close());
  const outbox = await Outbox.open(clientUrl, at);
  const { page } = outbox;
  cleanups.push(() => page.close());
  const typed: Site['typed'] = async (part, more = '', names = {}) =>
    start(`${await page.command(part)}${more}`, cluster.directory, clientUrl, names);
  return { cluster, client, page, outbox, typed };
}

function namesOf({ name, peerUrl, clientUrl }: JoiningMember): Record<string, string> {
  return { NAME: name, PEER_URL: peerUrl, CLIENT_URL: clientUrl };
}

withBrowser(
  'a cluster is bootstrapped by discovery and grows, with the printed commands',
  async () => {
    const environment = new DiscoveryEnvironment();
    cleanups.push(() => environment.stop());
    const { directory } = environment;
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    const token = `http://127.0.0.1:${port}/printed-commands`;
    await http('PUT', `${token}/_config/size`, 'value=1');
    const discovery = await Browser.open(token.replace(/[^/]+$/, 'ui/$&'));
    cleanups.push(() => discovery.close());
    const printed = async (part: string): Promise<string> => {
      const read = (): Promise<string> =>
        discovery.evaluate(`document.querySelector('#command pre')?.textContent ?? ''`);
      await until(`the page prints ${part}`, async () => (await read()).includes(part));
      return read();
    };
    const first = await environment.reserve('n1');
    first.process = start(await printed('--auto-join'), directory, '', namesOf(first));
    await healthy(first);

    const page = await open(first.clientUrl, 'members');
    const second = await environment.reserve('n2');
    await page.click('Add member');
    await page.fill('Name', second.name);
    await page.fill('Peer URL …', second.peerUrl);
    await page.fill('Client URL …', second.clientUrl);
    await page.click('Add');
    await page.waitForText('Omit their --initial-cluster and --discovery flags');
    await page.waitForText('with their discovery flags instead of --initial-cluster');
    // `--auto-join` is the only other flag of the first member.
    const command = `${await page.command('conclave-node')} --auto-join`;
    second.process = start(command, directory);
    await page.waitForText('n2 is now a voting member');
    await second.process.stop('SIGTERM');
    second.process = start(
      command.replace(/--initial-cluster \S+/, `--discovery ${token}`),
      directory,
    );
    await healthy([first, second]);

    const third = await environment.reserve('n3');
    await page.waitForText(/(Safe to restart[^]*){2}/);
    const adding = start(await printed('member add'), directory, first.clientUrl, namesOf(third));
    await until('the command prints the settings', () => adding.output.includes('ETCD_NAME="n3"'));
    await page.waitForText('not started yet');
  },
);

withBrowser(
  'the commands for locks, certificates, snapshots, exports and rollbacks work',
  async () => {
    const system = await ArchivedCluster.start();
    cleanups.push(() => system.stop());
    const { client, clientUrl, cluster } = system;
    const page = await open(clientUrl, 'live?view=locks');
    const typed = async (part: string, more = '', names = {}): Promise<TestProcess> =>
      start(`${await page.command(part)}${more}`, cluster.directory, clientUrl, names);

    const lock = (await page.command('etcdctl lock')).replace('sleep 60', 'true');
    await succeeds(start(lock, cluster.directory, clientUrl));

    await page.goTo('members');
    const hosts = { HOST1: '127.0.0.1', HOST2: '127.0.0.2', HOST3: '127.0.0.3' };
    await succeeds(await typed('certs init', '', hosts));

    await page.goTo('backups');
    await page.downloadTo(cluster.directory);
    await page.click('Download snapshot');
    const file = (await page.command('snapshot status')).split(' ').at(-1) ?? '';
    await until('the file is saved', () => fs.existsSync(join(cluster.directory, file)));
    await succeeds(await typed('snapshot status'));

    const { revision } = await client.kv.put("it's/a", 'good');
    const at = encodeURIComponent("it's/");
    await fillPrefix(client, "it's/", 100_001);
    const later = await client.kv.put("it's/later", '');
    await page.goTo(`keys?at=${at}&rev=${later.revision - 1}`);
    await page.click('Export');
    await succeeds(await typed('conclavectl export '));
    const exported = fs.readFileSync(join(cluster.directory, 'keys.jsonl'), 'utf8');
    expect(exported.slice(0, 200)).toContain('"keys":100002');
    await page.click('Cancel');

    await page.goTo(`history?at=${at}&from=${revision}`);
    await page.click('Roll back to revision …');
    await succeeds(await typed('conclavectl rollback', ' --yes'));
    expect(await client.kv.count(prefix("it's/"))).toBe(1);
    await page.click('Cancel');

    await client.kv.put("it's/a", 'bad');
    await client.kv.put("it's/new", '');
    await system.compact();
    await page.click('Roll back to revision …');
    for (const option of ['Keep keys …', 'Also roll back …', 'Restore keys …'])
      await page.click(option);
    await succeeds(await typed('--from BACKUP_URL', ' --yes', { BACKUP_URL: system.url }));
    expect((await client.kv.get("it's/a"))?.text()).toBe('good');
    expect(await client.kv.get("it's/new")).not.toBeNull();
    expect(await page.command('--from')).toContain('--delete-leased all --restore-expired');
  },
);

withBrowser('the commands that renew and install certificates extend their validity', async () => {
  const { cluster, typed } = await startSite('members');
  const { directory } = cluster;
  const hosts = { HOST1: '127.0.0.1', HOST2: '127.0.0.2', HOST3: '127.0.0.3' };
  await succeeds(await typed('certs init', ' --days 3', hosts));
  const destination = `--dest installed --owner ${userInfo().uid}`;
  await succeeds(start(`conclavectl certs install certs gateway ${destination}`, directory));
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const gateway = cluster.spawnGateway('g1', url, [
    `--cert-file=${join(directory, 'installed/gateway.crt')}`,
    `--key-file=${join(directory, 'installed/gateway.key')}`,
  ]);
  await until('the gateway serves', () => isReady(gateway));

  const page = await open(url, 'members');
  await page.waitForText(/This gateway\s+for clients 2 days left/);
  const install = `${await page.command('certs install')} ${destination}`;
  for (const command of [await page.command('certs renew'), install]) {
    await succeeds(start(command, directory, '', { DIR: 'certs' }));
  }
  const tls = { ca: fs.readFileSync(join(directory, 'certs/ca.crt')) };
  await until('the gateway has loaded the new certificate', async () => {
    const { body } = await httpGet(`${url}/metrics`, tls);
    const expiryS = Number(/^conclave_tls_certificate_expiry_seconds\S* (.+)$/m.exec(body)?.[1]);
    return expiryS > Date.now() / 1_000 + 3 * 86_400;
  });
  // The page reads the gateway's metrics only when it opens.
  await page.goTo('keys');
  await page.waitForText('New key');
  await page.goTo('members');
  await page.waitForText(/This gateway\s+for clients 364 days left/);
});

withBrowser('the commands that import and export exchange files with the console', async () => {
  const { cluster, client, page, typed } = await startSite('keys?at=app/');
  await client.kv.put('app/a', 'from the console');
  await page.downloadTo(cluster.directory);
  await page.click('Export');
  const importing = await page.command('conclavectl import');
  await page.click('Export');
  const download = (): string | undefined =>
    fs.readdirSync(cluster.directory).find((name) => name.endsWith('.jsonl'));
  await until('the file is saved', () => download() !== undefined);
  await client.kv.delete('app/a');
  await succeeds(start(`${importing} ${download()}`, cluster.directory, cluster.endpoints));
  expect((await client.kv.get('app/a'))?.text()).toBe('from the console');

  await client.kv.put('app/a', 'from the command');
  await page.click('Import');
  await succeeds(await typed('conclavectl export', ' app/ --prefix > exported'));
  await client.kv.delete('app/a');
  await page.selectFile(join(cluster.directory, 'exported'));
  await page.click('Import 1 key');
  await page.waitForText('Imported 1 key');
  expect((await client.kv.get('app/a'))?.text()).toBe('from the command');
});

withBrowser('the command for a failed download saves a snapshot', async () => {
  const { cluster, page, outbox, typed } = await startSite('backups');
  await outbox.holdFrom('ReadBackup');
  await page.click('Download the backup from …');
  await outbox.untilHolding();
  const backups = join(cluster.directory, 'backups');
  for (const name of fs.readdirSync(backups)) fs.rmSync(join(backups, name), { recursive: true });
  await outbox.release();
  await succeeds(await typed('snapshot save', '', { FILE: 'saved.backup' }));
  await succeeds(start('conclavectl snapshot status saved.backup', cluster.directory));
});

withBrowser('the commands for too many users and roles list all of them', async () => {
  const { client, page, typed } = await startSite('keys');
  await client.request(AuthService.userAdd, { name: 'ann', options: { noPassword: true } });
  const roles = Array.from({ length: 10_001 }, (_, i) => `role-${i}`);
  for (let from = 0; from < roles.length; from += 500) {
    await Promise.all(roles.slice(from, from + 500).map((role) => client.auth.addRole(role)));
  }
  await page.goTo('access');
  await page.waitForText('Too many users and roles: 1 not shown');
  expect(await succeeds(await typed('user list'))).toBe('ann\n');
  const listed = await succeeds(await typed('role list'));
  expect(listed.trimEnd().split('\n').toSorted()).toEqual(roles.toSorted());
});

withBrowser('the command for a lost quorum prints the choices for a recovery', async () => {
  const { cluster, page, typed } = await startSite('members', 2);
  await page.waitForText('Add member');
  await cluster.members[1]?.process.stop();
  await page.waitForText('Membership changes are disabled');
  const doctor = await typed('conclavectl doctor');
  expect({ code: (await doctor.ended).code, output: doctor.output }).toEqual({
    code: 2,
    output: expect.stringMatching(/m2 is unreachable[^]*conclavectl recover /),
  });
});

async function fillPrefix(client: Client, folder: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 128) {
    const length = Math.min(128, count - from);
    await client.kv.txn({ do: Array.from({ length }, (_, i) => put(`${folder}${from + i}`, '')) });
  }
}
