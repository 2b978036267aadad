/** A button acts on what is on the screen, and not after Cancel. Typed text is never lost. */
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { QuotaService } from '@conclave/wire';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import type { ConsolePage } from '../testing/console/console-page.js';
import { Outbox } from '../testing/console/outbox.js';
import { REPO_ROOT } from '../testing/paths.js';
import { until } from '../testing/process.js';

jest.setTimeout(300_000);
const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let client: Client;
let page: ConsolePage;
let outbox: Outbox;

/** Writes the first keys with a clock that is 18 minutes behind. */
beforeAll(async () => {
  const preload = join(REPO_ROOT, 'apps/e2e/src/testing/recovery/faults.cjs');
  const env = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}`, CLOCK_MS: `${-18 * 60_000}` };
  cluster = await TestCluster.start({
    members: 1,
    flags: ['--bcrypt-cost=4'],
    before: async ({ members }) => void Object.assign(members[0] as MemberSlot, { env }),
  });
  const member = cluster.members[0] as MemberSlot;
  client = new Client({ endpoints: member.clientUrl, timeoutMs: 60_000 });
  const fill = (): Promise<unknown> =>
    Promise.all(Array.from({ length: 500 }, () => client.kv.put('filler', '')));
  await fill();
  await client.kv.put('time/early', 'kept');
  await member.process.stop('SIGTERM');
  member.env = {};
  cluster.startMember(member);
  await cluster.ready();
  await client.kv.put('time/late', 'undone');
  await fill();
  outbox = await Outbox.open(member.clientUrl, 'history');
  page = outbox.page;
});

afterAll(async () => {
  client?.close();
  try {
    await page?.close();
  } finally {
    await cluster?.stop();
  }
});

async function textOf(key: string): Promise<string | undefined> {
  return (await client.kv.get(key))?.text();
}

async function keysOf(start: string): Promise<string[]> {
  return (await client.kv.list(prefix(start))).entries.map(({ key }) => key);
}

async function edit(key: string, stored: string, typed: string): Promise<void> {
  await client.kv.put(key, stored);
  await page.goTo(`keys?key=${key}`);
  await page.waitForValue(stored.split('\n')[0] ?? '');
  await page.click('Edit');
  await page.typeValue(typed);
}

/** Replaces the text of a field, one keystroke at a time. */
async function typeInto(field: string, text: string): Promise<void> {
  await page.fill(field, '');
  await page.browser.press(...text.split(''));
}

async function clickWithMouse(button: string): Promise<void> {
  await page.pointAt(button);
  await page.clickMouse();
}

async function addMember(name: string): Promise<void> {
  await page.click('Add member');
  await page.fill('Name', name);
  await page.fill('Peer URL …', (await cluster.reserve(name)).peerUrl);
}

withBrowser(
  'a rollback of 10 minutes undoes only them, for a prefix that was only typed',
  async () => {
    await page.waitForText('keys changed');
    await page.fill('Key prefix', 'time/');
    await page.waitForText('This list is for the previous prefix');
    await page.click('10 minutes');
    await page.waitForText(/1 key changed\s+created\s+time\/late/);
    await page.click('Roll back to revision 502…');
    await page.click('Roll back 1 key');
    await page.waitForText('Rolled back: 0 keys restored, 1 deleted');
    expect(await keysOf('time/')).toEqual(['time/early']);
  },
);

withBrowser('Roll back uses the prefix and the revision that were only typed', async () => {
  const { revision } = await client.kv.put('typed/a', 'old');
  for (const key of ['typed/a', 'time/early']) await client.kv.put(key, 'new');
  await page.fill('Key prefix', 'typed/');
  await page.fill('From revision', String(revision));
  await page.click(`Roll back to revision ${revision.toLocaleString('en')}…`);
  await page.click('Roll back 1 key');
  await page.waitForText('Rolled back: 1 key restored');
  expect(await textOf('typed/a')).toBe('old');
  expect(await textOf('time/early')).toBe('new');
});

withBrowser('a typed revision applies only with the next click, which acts on it', async () => {
  const { revision } = await client.kv.put('digits/a', '');
  await client.kv.put('digits/b', '');
  const hash = (): Promise<string> => page.browser.evaluate('location.hash');
  await page.goTo('keys?at=digits/');
  await typeInto('revision', String(revision));
  expect(await hash()).toBe('#/keys?at=digits/');
  await clickWithMouse('Export');
  await page.waitForText(
    `exports 1 key with prefix digits/ at revision ${revision.toLocaleString('en')}`,
  );
  await page.click('Cancel');

  await typeInto('revision', '7');
  await page.browser.evaluate('history.back()');
  await page.waitForText('Delete all');
  expect(await hash()).toBe('#/keys?at=digits/');
  expect(await page.browser.evaluate(`document.querySelector('.revision input').value`)).not.toBe(
    '7',
  );

  // A past revision does not have this button.
  await typeInto('revision', String(revision));
  await clickWithMouse('Delete all');
  await page.waitForText('Back to latest');
  expect(await page.text()).not.toContain('Delete all keys');

  await page.goTo('history');
  await page.waitForText('Compare revisions');
  await page.goTo('keys');
  await page.waitForText('Delete all');
  await typeInto('revision', '7');
  await page.browser.evaluate('history.back()');
  await page.waitForText('Compare revisions');
  expect(await hash()).toBe('#/history');
});

withBrowser('in History, the click after a typed revision acts on it too', async () => {
  const { revision } = await client.kv.put('compared/a', '');
  await client.kv.put('compared/b', '');
  const params = async (): Promise<object> => {
    const hash = await page.browser.evaluate<string>('location.hash');
    return Object.fromEntries(new URLSearchParams(hash.split('?')[1]));
  };
  // This page has no time bar, so the next one loads the newest revision.
  await page.goTo('members');
  await page.waitForText('Add member');
  await page.goTo('history');
  await page.waitForText('Roll back to revision');
  await page.fill('Key prefix', 'compared/');
  await page.browser.evaluate(`document.querySelector('.revision input').select()`);
  await page.browser.press(...String(revision).split(''));
  await clickWithMouse('Compare');
  await page.waitForText('This list ends at revision');
  expect(await params()).toMatchObject({ at: 'compared/', rev: String(revision) });
});

withBrowser('an edit of the revision that is undone selects it only with Enter', async () => {
  await page.goTo('keys?at=undone/');
  await page.waitForText('Latest');
  await page.browser.evaluate(`document.querySelector('.revision input').focus()`);
  await page.browser.press('7', 'Backspace');
  await clickWithMouse('New key');
  await page.click('Cancel');
  expect(await page.browser.evaluate('location.hash')).toBe('#/keys?at=undone/');
  await page.browser.evaluate(`document.querySelector('.revision input').focus()`);
  await page.browser.press('7', 'Backspace', 'Enter');
  await page.waitForText('Back to latest');
});

withBrowser('Pause and Resume act on the watch of a filter that was only typed', async () => {
  const { revision } = await client.kv.put('paused/a', '');
  await client.kv.put('paused/b', '');
  await page.goTo('live?at=paused/');
  await page.waitForText('Watching');
  await typeInto('Start revision', String(revision));
  await clickWithMouse('Pause');
  await page.waitForText(/Paused\s+Resume\s+2 new changes/);
  expect(await page.text()).not.toContain('No changes yet');
  await typeInto('Prefix or glob', 'paused/b');
  await clickWithMouse('Resume');
  await page.waitForText(/Watching[^]*1 total\s+\S+\s+created\s+paused\/b/);
});

withBrowser('Export and Delete all cover a prefix search, and warn about a pattern', async () => {
  for (const name of ['a1', 'a2', 'b1']) await client.kv.put(`find/${name}`, '');
  await page.goTo('keys?at=find/&find=*1');
  for (const button of ['Export', 'Delete all']) {
    await page.click(button);
    await page.waitForText(/not limited to the matches of \*1[^]*This (exports|deletes) 3 keys/);
    await page.click('Cancel');
  }
  await page.fill('Search keys', 'a');
  await page.click('Export');
  await page.waitForText('This exports 2 keys with prefix find/a');
  expect(await page.text()).not.toContain('not limited');
  await page.click('Cancel');
  await page.click('Delete all');
  await page.click('Delete 2 keys');
  await page.waitForText('Deleted 2 keys');
  expect(await keysOf('find/')).toEqual(['find/b1']);
});

withBrowser('a key or a member name that exists is refused', async () => {
  await page.goTo('keys');
  await page.click('New key');
  await page.fill('Key', 'find/b1');
  await page.click('Create');
  await page.waitForText('Key find/b1 already exists');
  await page.click('Cancel');
  await page.goTo('members');
  await addMember('m1');
  await page.waitForText('A member named m1 already exists');
  expect(await page.isEnabled('Add')).toBe(false);
  await page.fill('Name', 'm2');
  expect(await page.isEnabled('Add')).toBe(true);
  await page.click('Cancel');
});

withBrowser('nothing is sent after Cancel while the cluster is unreachable', async () => {
  const cancelDuringOutage = async (button: string): Promise<void> => {
    await outbox.holdFrom('');
    await page.click(button);
    await page.click('Cancel');
    await outbox.release();
  };
  const txns = await outbox.count('KV/Txn');
  await page.goTo('members');
  await addMember('m2');
  await cancelDuringOutage('Add');
  const member = await client.cluster.add([(await cluster.reserve('m3')).peerUrl], {
    isLearner: true,
  });
  await page.click(`Remove ${member.id.toString(16)}`);
  await cancelDuringOutage('Remove');
  await edit('cancel', 'stored', 'typed');
  await cancelDuringOutage('Save');
  await until('the save has stopped', () => page.isEnabled('Save'));
  expect(await page.value()).toBe('typed');
  await page.click('Cancel');
  await page.click('Delete');
  await cancelDuringOutage('Delete');
  // The page's connection has delivered everything once this change is shown.
  await page.goTo('history?key=cancel');
  await page.waitForText('+stored');
  expect(await outbox.count('KV/Txn')).toBe(txns);
  expect(await outbox.count('MemberAdd')).toBe(0);
  expect(await outbox.count('MemberRemove')).toBe(0);
  expect(await page.text()).not.toContain('already been sent');
});

withBrowser('a request that was sent before Cancel is reported with its result', async () => {
  await page.goTo('members');
  await outbox.holdFrom('MemberRemove');
  await page.waitForText('not started yet');
  const learner = (await client.cluster.members()).find(({ isLearner }) => isLearner);
  await page.click(`Remove ${learner?.id.toString(16)}`);
  await page.click('Remove');
  await outbox.untilHolding();
  await page.click('Cancel');
  await page.waitForText('already been sent, and cannot be canceled');
  await outbox.release();
  await page.waitForText('the cluster has applied it');
  expect(await client.cluster.members()).toHaveLength(1);
  await page.click('Dismiss');
});

withBrowser('Escape closes a dialog only until it has text, and pasted CRLF is saved', async () => {
  await page.goTo('keys?at=crlf');
  await page.click('New key');
  await page.browser.press('Escape');
  await page.waitForNoDialog();
  await page.click('New key');
  await page.pasteValue('one\r\ntwo\r\n');
  await page.browser.press('Escape', 'Escape', 'Escape');
  await page.waitForText('To discard what you have entered, select Cancel');
  await page.waitForText('Save with Windows line endings');
  await page.click('Create');
  await page.waitForText('Created at revision');
  expect(await textOf('crlf')).toBe('one\r\ntwo\r\n');

  await edit('lf', 'a\nb\n', 'c\n');
  await page.pasteValue('d\r\n');
  await page.browser.press('Escape');
  await page.waitForText('Save with Windows line endings');
  await page.click('Save');
  await page.waitForText('Saved at revision');
  expect(await textOf('lf')).toBe('c\nd\n');
});

withBrowser('a merge includes the text that was typed after the conflict appeared', async () => {
  await edit('merge', 'a\nb\nc\nd\ne\n', 'A\nb\nc\nd\ne\n');
  await client.kv.put('merge', 'a\nb\nc\nd\nE\n');
  await page.click('Save');
  await page.waitForText('Another client modified this key');
  await page.typeValue('later\nb\nc\nd\ne\n');
  await page.waitForText('+later');
  await page.click('Merge changes');
  await page.click('Save');
  await page.waitForText('Saved at revision');
  expect(await textOf('merge')).toBe('later\nb\nc\nd\nE\n');
});

withBrowser('a quota has no trailing space, takes MB, and keeps its other limits', async () => {
  await page.goTo('overview');
  for (const [field, limit] of [
    ['Size limit …', '500 MB'],
    ['Key limit', '7'],
  ] as const) {
    await page.click('Add quota');
    await page.fill('Prefix', 'quota/ ');
    await page.fill(field, limit);
    await page.click('Save quota');
    await page.waitForNoDialog();
    await page.waitForText(/quota\/\s+ok/);
  }
  const { quotas } = await client.request(QuotaService.list, {});
  expect(quotas.map(({ limits }) => limits)).toMatchObject([
    { prefix: new TextEncoder().encode('quota/'), maxBytes: 500_000_000, maxKeys: 7 },
  ]);
});

withBrowser(
  'the second click of a double click does not press the button that replaces the first',
  async () => {
    await edit('again', 'stored', 'typed');
    await page.doubleClick('Save', () => page.waitForText('Saved at revision'));
    await page.doubleClick('Delete', async () => {
      await page.waitForText('Delete key');
      await page.pointAt('Delete');
    });
    expect(await page.isEnabled('Delete')).toBe(true);
    await page.click('Cancel');
    expect(await client.kv.get('again')).toMatchObject({ version: 2 });
  },
);

withBrowser(
  'a new role reaches an open page, and a notice does not reach the next user',
  async () => {
    await client.kv.put('team/plan', '');
    await client.auth.addRole('team');
    await client.auth.grantPermission('team', 'readwrite', prefix('team/'));
    for (const name of ['root', 'ann']) await client.auth.addUser(name, name);
    await client.auth.grantRole('root', 'root');
    await client.auth.enable();
    client.close();
    client = new Client({ endpoints: cluster.endpoints, user: { name: 'root', password: 'root' } });
    await page.goTo('live?at=team/');
    await page.fill('Username', 'ann');
    await page.fill('Password', 'wrong');
    await page.click('Log in');
    await page.waitForText('Invalid username or password');
    await page.fill('Password', 'ann');
    await page.click('Log in');
    await page.waitForText('Permission denied for some of these keys');
    await client.auth.grantRole('ann', 'team');
    await page.waitForText('Watching');
    await client.auth.revokeRole('ann', 'team');
    await page.goTo('keys?at=team/');
    await page.waitForText(/permission/i);
    await client.auth.grantRole('ann', 'team');
    await page.waitForText('plan');

    await page.click('Delete all');
    await page.click('Delete 1 key');
    await page.waitForText('Deleted 1 key');
    await page.click('Log out');
    await page.logIn('root', 'root');
    await page.waitForText('Delete all');
    expect(await page.text()).not.toContain('Deleted 1 key');
  },
);
