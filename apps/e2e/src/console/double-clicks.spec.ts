/** At the width of a phone, every dialog fits, and a double click on a confirming button acts once. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { AlarmAction, AlarmRequest, AlarmType, MaintenanceService } from '@conclave/wire';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { cleanupsAfterEach } from '../testing/console/cleanups.js';
import type { ConsolePage } from '../testing/console/console-page.js';
import { type MessagePart, Outbox } from '../testing/console/outbox.js';
import { until } from '../testing/process.js';

jest.setTimeout(300_000);
const withBrowser = testWithPrograms('chromium');

const PHONE_PX = 390;
/** Runs in the page. The pixels by which the dialog exceeds the screen, or its content the dialog. */
const OVERFLOW = `((one) => {
  const { left, right } = one.getBoundingClientRect();
  return Math.max(one.scrollWidth - one.clientWidth, -left, right - ${PHONE_PX});
})(document.querySelector('dialog[open]'))`;

const cleanups = cleanupsAfterEach();

let cluster: TestCluster;
let client: Client;
let page: ConsolePage;
let outbox: Outbox;

/** Starts a cluster, and opens its first member's console on a phone. */
async function start(members = 1): Promise<void> {
  cluster = await TestCluster.start({
    members,
    flags: ['--bcrypt-cost=4'],
    before: async (starting) => {
      for (const one of starting.members) one.flags = ['--backup-dir', `${one.dataDir}-backups`];
    },
  });
  cleanups.push(() => cluster.stop());
  const { clientUrl } = cluster.members[0] as MemberSlot;
  client = new Client({ endpoints: clientUrl, timeoutMs: 60_000 });
  cleanups.push(() => client.close());
  outbox = await Outbox.open(clientUrl, 'keys');
  page = outbox.page;
  cleanups.push(() => page.close());
  await page.browser.setView({ width: PHONE_PX, isDark: false });
}

/**
 * Expects that a double click sends each of `requests` once. The second click comes while the first
 * request is in flight, and again after `done`, as it would if the cluster were faster than the user.
 */
async function actsOnce(
  button: string,
  requests: readonly [MessagePart, ...MessagePart[]],
  done: () => Promise<void>,
): Promise<void> {
  const counts = (): Promise<number[]> => Promise.all(requests.map((one) => outbox.count(one)));
  await page.pointAt(button);
  const before = await counts();
  await outbox.holdFrom(requests[0]);
  await page.doubleClick(button, () => outbox.untilHolding());
  await outbox.release();
  await done();
  await page.clickMouse(2);
  await page.waitForNoDialog();
  const sent = (await counts()).map((count, i) => count - (before[i] ?? 0));
  expect({ button, sent }).toEqual({ button, sent: requests.map(() => 1) });
}

/** Expects that the open dialog fits, and that its button acts once. */
async function confirm(
  button: string,
  ...requests: [MessagePart, ...MessagePart[]]
): Promise<void> {
  await page.pointAt(button);
  const overflow = await page.browser.evaluate(OVERFLOW);
  expect({ button, overflow }).toEqual({ button, overflow: 0 });
  await actsOnce(button, requests, () => page.waitForNoDialog());
}

async function edit(key: string, stored: string, typed: string): Promise<void> {
  await client.kv.put(key, stored);
  await page.goTo(`keys?key=${key}`);
  await page.click('Edit');
  await page.typeValue(typed);
}

async function fillPassword(label: string, password: string): Promise<void> {
  for (const field of [label, 'Confirm password']) await page.fill(field, password);
}

withBrowser('the dialogs of keys, history and leases', async () => {
  await start();
  await page.goTo('keys?at=twice/a');
  await page.click('New key');
  // The dialog grows when its editor has loaded.
  await page.typeValue('value');
  await confirm('Create', 'KV/Txn');
  for (const [verb, name] of [
    ['Copy', 'twice/b'],
    ['Move', 'twice/c'],
  ] as const) {
    await page.goTo('keys?key=twice/a');
    await page.click(verb);
    await page.fill('Destination key', name);
    await confirm(verb, 'KV/Txn');
  }
  await page.goTo('keys?key=twice/c');
  await page.click('Lease');
  await confirm('Apply', 'KV/Txn');
  await page.waitForText(/Version\s+2/);
  await page.click('Delete');
  await confirm('Delete', 'KV/Txn');
  await page.goTo('history?key=twice/c');
  await page.click('Restore key');
  await confirm('Restore', 'KV/Txn');
  const { revision } = await client.kv.put('twice/d', '');
  await page.goTo('keys?at=twice/');
  await page.click('Delete all');
  await confirm('Delete 3 keys', 'KV/Txn');
  await page.goTo(`history?at=twice/&from=${revision}`);
  await page.click('Roll back to revision …');
  await confirm('Roll back 3 keys', 'KV/Txn');
  const { id } = await client.lease({ ttl: 600 });
  await page.goTo('live?view=leases');
  await page.click(`Revoke ${id.toString(16)}`);
  await confirm('Revoke lease', 'LeaseRevoke');
});

withBrowser('Export and Import', async () => {
  await start();
  await client.kv.put('app/a', 'exported');
  await page.downloadTo(cluster.directory);
  await page.goTo('keys?at=app/');
  await page.click('Export');
  await confirm('Export', 'KV/Range');
  const files = (): string[] =>
    readdirSync(cluster.directory).filter((name) => name.endsWith('.jsonl'));
  await until('the file is saved', () => files().length > 0);
  await client.kv.delete('app/a');
  await page.goTo('keys?at=app/');
  await page.click('Import');
  await page.selectFile(join(cluster.directory, files()[0] ?? ''));
  await confirm('Import 1 key', 'KV/Txn');
  expect(await client.kv.get('app/a')).toMatchObject({ version: 1 });
  expect(files()).toHaveLength(1);
});

withBrowser('Save and Save anyway', async () => {
  await start();
  const saved = (): Promise<void> => page.waitForText(/Version\s+2/);
  await edit('invalid', '{"a":1}', '{"a":');
  await page.click('Save');
  await actsOnce('Save anyway', ['KV/Txn'], saved);
  await edit('again', 'stored', 'typed');
  await actsOnce('Save', ['KV/Txn'], saved);
});

withBrowser('the dialogs of quotas and storage, and the buttons of backups', async () => {
  await start();
  for (let i = 0; i < 20; i++) await client.kv.put('large', 'x'.repeat(100_000));
  await page.goTo('overview');
  await page.click('Reclaim space');
  await confirm('Compact and defragment', 'KV/Compact', 'Defragment');
  await page.goTo('overview');
  await page.click('Add quota');
  await page.fill('Prefix', 'quota/');
  await page.fill('Key limit', '7');
  await confirm('Save quota', 'Quota/Set');
  await page.goTo('overview');
  await page.click('Remove the quota of quota/');
  await confirm('Remove quota', 'Quota/Remove');

  const alarm = {
    memberID: (await client.cluster.members())[0]?.id ?? 0n,
    alarm: AlarmType.NOSPACE,
  };
  await client.request(MaintenanceService.alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  await page.goTo('overview');
  await page.click('Disarm alarm');
  // The page also lists the alarms with this method.
  await confirm('Disarm alarm', AlarmRequest.encode({ ...alarm, action: AlarmAction.DEACTIVATE }));
  expect(await client.maintenance.alarms()).toEqual([]);

  await page.goTo('backups');
  await actsOnce('Verify the backup from …', ['CheckBackup'], () => page.waitForText('verified'));
  await actsOnce('Back up now', ['TakeBackup'], () => page.waitForText(/(Revision \d+ ·[^]*){2}/));
});

withBrowser('the dialogs of members, and Promote', async () => {
  await start(2);
  const third = await cluster.newMember('m3');
  // The cluster rejects changes, and the page repeats them, until the members have been connected for 5 s.
  await until('the learner is added', () =>
    client.cluster.add([third.peerUrl], { isLearner: true }).then(Boolean, () => false),
  );
  cluster.startMember(third, ['--initial-cluster-state=existing']);
  await page.goTo('members');
  await page.doubleClick('Promote m3', () => page.waitForText('m3 is now a voting member'));
  await page.waitForNoDialog();
  expect((await client.cluster.members()).filter(({ isLearner }) => !isLearner)).toHaveLength(3);

  const target = (await cluster.leader())?.name === 'm1' ? 'm2' : 'm1';
  await page.goTo('members');
  await page.click(`Make leader ${target}`);
  await confirm('Transfer leadership', 'MoveLeader');
  expect((await cluster.leader())?.name).toBe(target);

  await third.process.stop();
  await page.goTo('members');
  await page.click('Replace m3');
  await confirm('Replace', 'MemberRemove', 'MemberAdd');
  const learner = (await client.cluster.members()).find(({ isLearner }) => isLearner);
  await page.click(`Remove ${learner?.id.toString(16)}`);
  await confirm('Remove', 'MemberRemove');
  await page.click('Add member');
  await page.fill('Name', 'm4');
  await page.fill('Peer URL …', (await cluster.reserve('m4')).peerUrl);
  await confirm('Add', 'MemberAdd');
  expect(await client.cluster.members()).toHaveLength(3);
});

withBrowser('the dialogs of users, roles and authentication', async () => {
  await start();
  /** `shown` is the result of the previous change. Until it has loaded, a dialog can change its height. */
  const open = async (selected: string, button: string, shown = ''): Promise<void> => {
    await page.goTo(`access?${selected}`);
    await page.waitForText(shown);
    await page.click(button);
  };
  await open('', 'Add role');
  await page.fill('Role name', 'app');
  await confirm('Add', 'RoleAdd');
  await open('role=app', 'Grant permission');
  await page.fill('Prefix', 'app/');
  await confirm('Grant', 'RoleGrantPermission');
  await open('', 'Add user', 'keys with prefix app/');
  await page.fill('Username', 'ann');
  await fillPassword('Password', 'first');
  await confirm('Add', 'UserAdd');
  await open('user=ann', 'Grant role');
  await page.fill('Role …', '');
  await page.browser.press('End');
  await confirm('Grant', 'UserGrantRole');
  await open('user=ann', 'Change password');
  await fillPassword('New password', 'second');
  await confirm('Change', 'UserChangePassword');
  for (const [selected, button, shown, method] of [
    ['user=ann', 'Revoke', 'Change password', 'UserRevokeRole'],
    ['role=app', 'Revoke', 'Not granted to any user', 'RoleRevokePermission'],
    ['user=ann', 'Delete', 'no permissions', 'UserDelete'],
    ['role=app', 'Delete', 'No users', 'RoleDelete'],
  ] as const) {
    await open(selected, button, shown);
    await confirm(button, method);
  }
  await open('', 'Enable authentication');
  await fillPassword('Root password', 'top');
  await confirm('Enable', 'UserAdd', 'UserGrantRole', 'AuthEnable');
  await open('', 'Disable authentication');
  await confirm('Disable', 'AuthDisable');
  expect(await client.auth.isEnabled()).toBe(false);
});
