/** The value pane of the console's Keys page: viewing and editing values. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCa } from '../testing/tls/certificates.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

const folder = mkdtempSync(join(tmpdir(), 'conclave-values-'));
let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
  client = new Client(cluster.members[0]?.clientUrl ?? '');
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
  rmSync(folder, { recursive: true });
});

function open(at: string): Promise<ConsolePage> {
  return ConsolePage.open(cluster.members[0]?.clientUrl ?? '', at);
}

/** Selects a file in the visible file input. */
async function giveFile(
  page: ConsolePage,
  name: string,
  content: string | Uint8Array,
): Promise<void> {
  const path = join(folder, name);
  writeFileSync(path, content);
  await page.selectFile(path);
}

/** Encodes a length-delimited protobuf field. */
function field(number: number, ...parts: readonly (string | Uint8Array)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.of(number * 8 + 2, content.length), content]);
}

/** protoc's output for: package api.v1, message Pod { string name = 1; int64 size = 2; }. */
const DESCRIPTORS = field(
  1,
  field(1, 'a.proto'),
  field(2, 'api.v1'),
  field(
    4,
    field(1, 'Pod'),
    field(2, field(1, 'name'), Buffer.of(24, 1, 32, 1, 40, 9)),
    field(2, field(1, 'size'), Buffer.of(24, 2, 32, 1, 40, 3)),
  ),
  field(12, 'proto3'),
);

async function textOf(key: string): Promise<string | undefined> {
  return (await client.kv.get(key))?.text();
}

withBrowser('a conflicting edit shows the other change, and both can be merged', async () => {
  await client.kv.put('app/config', 'colour: red\nport: 80\nhost: a.example\nsize: 1\n');
  const page = await open('keys?at=app/&key=app/config');
  await page.waitForValue('colour: red');
  await page.saveScreenshots('value-yaml');
  await page.click('Edit');
  await page.typeValue('colour: blue\nport: 80\nhost: a.example\nsize: 1\n');
  await client.kv.put('app/config', 'colour: red\nport: 80\nhost: a.example\nsize: 2\n');
  await page.click('Save');
  await page.waitForText('Another client modified this key while you were editing it');
  await page.waitForText('+size: 2');
  await page.waitForText('+colour: blue');
  expect(await textOf('app/config')).toContain('colour: red');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('value-conflict');
  await page.click('Merge changes');
  await page.waitForValue('size: 2');
  await page.click('Save');
  await page.waitForText('Saved at revision');
  expect(await textOf('app/config')).toBe('colour: blue\nport: 80\nhost: a.example\nsize: 2\n');
  await page.close();
});

withBrowser('"Keep my version" of a deleted key keeps its lease, or saves nothing', async () => {
  const lease = await client.lease({ ttl: 600 });
  await client.kv.put('app/leased', 'old', { lease });
  const page = await open('keys?at=app/&key=app/leased');
  const keepMine = async (old: string, text: string, remove: () => Promise<unknown>) => {
    await page.waitForValue(old);
    await page.click('Edit');
    await page.typeValue(text);
    await remove();
    await page.click('Save');
    await page.click('Keep my version');
    await page.click('Save');
  };
  await keepMine('old', 'mine', () => client.kv.delete('app/leased'));
  await page.waitForText('Saved at revision');
  expect((await client.kv.get('app/leased'))?.lease).toBe(lease.id);
  await keepMine('mine', 'late', () => lease.revoke());
  await page.waitForText('lease has expired');
  expect(await client.kv.get('app/leased')).toBeNull();
  await page.click('Cancel');
  await page.close();
});

withBrowser('a deleted key is restored with its lease, or on request without it', async () => {
  const lease = await client.lease({ ttl: 600 });
  await client.kv.put('app/restored', 'old', { lease });
  const restore = async (): Promise<ConsolePage> => {
    const page = await open('history?key=app/restored');
    await page.click('Restore key');
    await page.waitForText('Restore deleted key');
    return page;
  };
  const restoredLease = async (page: ConsolePage): Promise<bigint | undefined> => {
    await page.click('Restore');
    await until('the key exists', async () => (await textOf('app/restored')) === 'old');
    await page.close();
    return (await client.kv.get('app/restored'))?.lease;
  };
  await client.kv.delete('app/restored');
  expect(await restoredLease(await restore())).toBe(lease.id);
  await lease.revoke();
  const page = await restore();
  await page.click('Restore');
  await page.waitForText('lease has expired');
  expect(await client.kv.get('app/restored')).toBeNull();
  await page.click('Restore the key without a lease, so that it never expires');
  expect(await restoredLease(page)).toBe(0n);
});

withBrowser('invalid JSON is flagged, and saved only after confirmation', async () => {
  await client.kv.put('app/json', '{"a":1,"list":[1,2,{"b":null}],"name":"web"}');
  const page = await open('keys?at=app/&key=app/json');
  await page.waitForValue('  "a": 1,');
  await page.saveScreenshots('value-json');
  await page.click('Edit');
  await page.typeValue('{"a": 2');
  await page.click('Save');
  await page.waitForText('Invalid JSON');
  expect(await textOf('app/json')).toContain('"a":1');
  await page.click('Save anyway');
  await page.waitForText('Saved at revision');
  expect(await textOf('app/json')).toBe('{"a": 2');
  await page.close();
});

withBrowser(
  'markup, binary data and 1 MiB of JSON are shown verbatim without blocking the page',
  async () => {
    await client.kv.put('odd/markup', '<img src=x onerror="alert(1)"><script>alert(2)</script>');
    await client.kv.put('odd/bytes', Uint8Array.of(0, 255, 27, 91, 50, 74, 128));
    await client.kv.put('odd/hidden', 'a\u202eb\u200b');
    const rows = Array.from({ length: 20_000 }, (_, i) => ({
      id: i,
      text: `<b>row ${i}</b> and a bit more`,
    }));
    const large = JSON.stringify(rows);
    expect(large.length).toBeGreaterThan(1_000_000);
    await client.kv.put('odd/large', large);
    const page = await open('keys?at=odd/&key=odd/markup');
    await page.waitForValue('<img src=x onerror="alert(1)"><script>alert(2)</script>');
    await page.goTo('keys?at=odd/&key=odd/bytes');
    await page.waitForValue('00 ff 1b 5b 32 4a 80');
    await page.saveScreenshots('value-bytes');
    await page.goTo('keys?at=odd/&key=odd/hidden');
    await page.waitForValue('a\\u202eb\\u200b');
    // Rendering a whole large value would freeze the page.
    const expectPartShown = async (): Promise<void> =>
      expect((await page.text()).length).toBeLessThan(large.length / 2);
    await page.goTo('keys?at=odd/&key=odd/large');
    await page.waitForValue('"text": "<b>row 0</b> and a bit more"');
    await page.waitForText('1.1 MB');
    await expectPartShown();
    await page.saveScreenshots('value-large');
    await client.kv.put('odd/line', 'word '.repeat(210_000));
    await page.goTo('keys?at=odd/&key=odd/line');
    await page.waitForValue('word word word');
    await expectPartShown();
    await page.close();
  },
);

withBrowser('deleting a prefix shows a preview and then the result', async () => {
  for (let i = 0; i < 25; i++) await client.kv.put(`old/${100 + i}`, 'x');
  await client.kv.put('older', 'x');
  const page = await open('keys?at=old/');
  await page.click('Delete all');
  await page.waitForText('This deletes 25 keys');
  await page.waitForText('old/109');
  await page.waitForText('and 15 more');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('value-delete-prefix');
  await page.fill('Type 25 to confirm', '25');
  await client.kv.put('old/105', 'new');
  await page.click('Delete 25 keys');
  await page.waitForText('Deleted 24 keys with prefix old/');
  await page.waitForText('Skipped 1 key that changed after the preview');
  const { entries } = await client.kv.list(prefix('old'));
  expect(entries.map(({ key }) => key)).toEqual(['old/105', 'older']);
  await page.close();
});

withBrowser(
  'keys are created, copied, moved and deleted, each with a confirmation message',
  async () => {
    const page = await open('keys?at=new/');
    await page.click('New key');
    await page.fill('Key', 'new/a');
    await page.saveScreenshots('value-new');
    await page.click('Create');
    await page.waitForText('Created at revision');
    await page.waitForText('The value is empty.');
    await page.click('Lease');
    await page.browser.evaluate(`{
    const choice = document.querySelector('dialog select');
    choice.value = 'new';
    choice.dispatchEvent(new Event('change', { bubbles: true }));
  }`);
    await page.fill('TTL in seconds', '7200');
    await page.click('Apply');
    await page.waitForText('Key attached to the lease');
    await page.waitForText(/(1 h 59 min|2 h) left/);
    await page.saveScreenshots('value-lease');
    await page.click('Copy');
    await page.fill('Destination key', 'new/b');
    await page.click('Copy');
    await page.waitForText('Copied from new/a');
    await page.click('Move');
    await page.fill('Destination key', 'new/a');
    await page.click('Move');
    await page.waitForText('Key new/a already exists');
    await page.fill('Destination key', 'new/c');
    await page.click('Move');
    await page.waitForText('Moved from new/b');
    expect(await page.browser.evaluate('location.hash')).toContain('key=new/c');
    await page.click('Delete');
    await client.kv.put('new/c', 'by another client');
    await page.waitForValue('by another client');
    await page.click('Delete');
    await page.waitForText('Key new/c was modified by another client');
    await page.click('Cancel');
    await page.click('Delete');
    await page.click('Delete');
    await page.waitForText('Deleted new/c at revision');
    await page.waitForText('Key not found');
    const { entries } = await client.kv.list(prefix('new'));
    expect(entries.map(({ key }) => key)).toEqual(['new/a']);
    await page.close();
  },
);

withBrowser('an export file is previewed and then imported', async () => {
  await client.kv.put('exp/a', 'one');
  await client.kv.put('exp/b', Uint8Array.of(255));
  await client.kv.put('exp/c', 'three');
  const page = await open('keys?at=exp/');
  await page.browser.evaluate(`{
    const make = URL.createObjectURL;
    URL.createObjectURL = (blob) => {
      void blob.text().then((text) => (globalThis.made = text));
      return make.call(URL, blob);
    };
  }`);
  await page.click('Export');
  await page.waitForText('3 keys with prefix exp/');
  await page.saveScreenshots('value-export');
  await page.click('Export');
  await page.waitForText('Exported 3 keys');
  await until('the file is made', () => page.browser.evaluate(`'made' in globalThis`));
  const made = await page.browser.evaluate<string>('made');
  expect(made.split('\n')[0]).toMatch(
    /^{"format":"conclave-keys","version":1,.*"prefix":"exp\/"}$/,
  );
  await client.kv.delete('exp/a');
  await client.kv.put('exp/b', 'other');
  await page.click('Import');
  await giveFile(page, 'cut.jsonl', made.split('\n').slice(0, 2).join('\n'));
  await page.waitForText('was truncated or edited');
  await giveFile(page, 'whole.jsonl', made);
  await page.waitForText('2 keys will be written');
  await page.waitForText('1 unchanged key will be skipped');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('value-import');
  expect(await textOf('exp/a')).toBeUndefined();
  await page.click('Import 2 keys');
  await page.waitForText('Imported 2 keys');
  expect(await textOf('exp/a')).toBe('one');
  expect((await client.kv.get('exp/b'))?.value).toEqual(Uint8Array.of(255));
  await page.close();
});

withBrowser('certificates and protobuf messages are decoded', async () => {
  const authority = await TestCa.make(folder, 'example');
  const { cert } = await authority.sign('db.example');
  await client.kv.put(
    'kind/certificate',
    readFileSync(cert, 'utf8') + readFileSync(authority.cert, 'utf8'),
  );
  const pod = Buffer.concat([field(1, 'web'), Buffer.of(16, 150, 1)]);
  const type = Buffer.concat([field(1, 'v1'), field(2, 'Pod')]);
  await client.kv.put(
    'kind/pod',
    Buffer.concat([Buffer.from('k8s\0'), field(1, type), field(2, pod)]),
  );
  const page = await open('keys?at=kind/&key=kind/certificate');
  await page.waitForText('db.example');
  await page.waitForText(/\d+ days? left/);
  await page.saveScreenshots('value-certificate');
  await page.goTo('keys?at=kind/&key=kind/pod&as=protobuf');
  await page.waitForText('Pod (v1)');
  await page.waitForValue('1: "web"\n2: 150');
  await giveFile(page, 'types.binpb', DESCRIPTORS);
  await page.waitForValue('"name": "web"');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('value-protobuf');
  await page.close();
});

withBrowser('shows a Kubernetes Secret as YAML, and its values only on request', async () => {
  const type = field(1, field(1, 'v1'), field(2, 'Secret'));
  for (const password of ['hunter1', 'hunter2']) {
    const data = field(2, field(1, 'password'), field(2, password));
    const object = field(2, field(1, field(1, 'db')), data);
    await client.kv.put('kind/secret', Buffer.concat([Buffer.from('k8s\0'), type, object]));
  }
  const page = await open('keys?at=kind/&key=kind/secret');
  await page.waitForValue('password: (hidden)\nkind: Secret\nmetadata:\n  name: db');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('value-kubernetes');
  await page.click('Show secret values');
  await page.waitForValue(`password: ${btoa('hunter2')}`);

  const revision = (await client.kv.get('kind/secret'))?.revision;
  await page.goTo(`history?key=kind/secret&rev=${revision}`);
  await page.waitForText('password: (hidden, changed)');
  await page.saveScreenshots('diff-kubernetes');
  await page.click('Show secret values');
  await page.waitForText(`password: ${btoa('hunter1')}`);
  await page.close();
});

withBrowser(
  'shows the author of a key, and keeps the edits of a user who loses write permission',
  async () => {
    await client.auth.addRole('team');
    await client.auth.grantPermission('team', 'readwrite', prefix('team/'));
    for (const name of ['root', 'ann', 'bob']) await client.auth.addUser(name, `${name}-pw`);
    for (const name of ['root', 'ann']) await client.auth.grantRole(name, 'root');
    await client.auth.grantRole('bob', 'team');
    await client.auth.enable();
    const user = { name: 'ann', password: 'ann-pw' };
    const ann = new Client({ endpoints: cluster.members[0]?.clientUrl ?? '', user });
    await ann.kv.put('team/plan', 'first');
    const page = await open('keys?at=team/&key=team/plan');
    await page.logIn('bob', 'bob-pw');
    await page.waitForValue('first');
    await page.waitForText(/ by ann/);
    await ann.kv.put('team/plan', 'second');
    await page.waitForValue('second');
    await page.click('Edit');
    await page.typeValue('mine');
    await ann.auth.grantPermission('team', 'read', prefix('team/'));
    await page.click('Save');
    await page.waitForText('User bob does not have the required role');
    await page.waitForValue('mine');
    expect((await ann.kv.get('team/plan'))?.text()).toBe('second');
    await page.saveScreenshots('value-refused');
    ann.close();
    await page.close();
  },
);
