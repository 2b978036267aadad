/**
 * Runs the commands that the console and the discovery page print. `members.spec.ts` runs those of a
 * restore and of a static cluster, and `cli/advice.spec.ts` those of the findings.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Client, prefix, put } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ArchivedCluster } from '../testing/archived-cluster.js';
import { Browser } from '../testing/console/browser.js';
import { cleanupsAfterEach } from '../testing/console/cleanups.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { runInShell } from '../testing/console/shell.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, until } from '../testing/process.js';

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

async function succeeds(started: TestProcess): Promise<void> {
  const { code } = await started.ended;
  expect({ code, output: started.output }).toMatchObject({ code: 0 });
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

    const page = await ConsolePage.open(first.clientUrl, 'members');
    cleanups.push(() => page.close());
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
    const page = await ConsolePage.open(clientUrl, 'live?view=locks');
    cleanups.push(() => page.close());
    const typed = async (part: string, more = '', names = {}): Promise<TestProcess> =>
      start(`${await page.command(part)}${more}`, cluster.directory, clientUrl, names);

    const lock = (await page.command('etcdctl lock')).replace('sleep 60', 'true');
    await succeeds(start(lock, cluster.directory, clientUrl));

    await page.goTo('members');
    const hosts = { HOST1: '127.0.0.1', HOST2: '127.0.0.2', HOST3: '127.0.0.3' };
    await succeeds(await typed('certs init', '', hosts));

    await page.goTo('backups');
    const downloads = { behavior: 'allow', downloadPath: cluster.directory };
    await page.browser.command('Page.setDownloadBehavior', downloads);
    await page.click('Download snapshot');
    const file = (await page.command('snapshot status')).split(' ').at(-1) ?? '';
    await until('the file is saved', () => fs.existsSync(join(cluster.directory, file)));
    await succeeds(await typed('snapshot status'));

    const { revision } = await client.kv.put("it's/a", 'good');
    const at = encodeURIComponent("it's/");
    await fillPrefix(client, "it's/", 100_001);
    await page.goTo(`keys?at=${at}`);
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
    await system.compact();
    await page.click('Roll back to revision …');
    await succeeds(await typed('--from BACKUP_URL', ' --yes', { BACKUP_URL: system.url }));
    expect((await client.kv.get("it's/a"))?.text()).toBe('good');
  },
);

async function fillPrefix(client: Client, folder: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 128) {
    const length = Math.min(128, count - from);
    await client.kv.txn({ do: Array.from({ length }, (_, i) => put(`${folder}${from + i}`, '')) });
  }
}
