/** The life of a deployment on three hosts, in order. Each step ends with a whole cluster. */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { connect, createServer } from 'node:net';
import * as path from 'node:path';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import {
  followAdvice,
  followClientAdvice,
} from '../../../../apps/e2e/src/testing/recovery/follow-advice.js';
import { S3Server } from '../../../../apps/e2e/src/testing/s3-server.js';
import { reportSkipped } from '../../../ci/skipped.js';
import { ROOT } from '../../../workspace/files.js';
import { issueCredentials, testComposeWithdrawal } from '../compose-withdrawal.js';
import { run, until } from '../engine.js';
import { removeCaKey, replaceCa, revoke, twoYears } from './access-steps.js';
import { type Host, OPERATOR_UID } from './host.js';
import { GUIDE, type Site, UPDATE } from './site.js';

const REPLACE = 'Add or replace a host';
const RESTORE = 'Restore a backup or a snapshot';
export const FIRST_IMAGE = 'conclave-hosts:first';
export const UPGRADE_IMAGE = 'conclave-hosts:next';
/** All hosts share the CPU of one machine, so the timeouts are longer. */
const TEST_SETTINGS = [
  'CONCLAVE_HEARTBEAT_INTERVAL=400',
  'CONCLAVE_ELECTION_TIMEOUT=3000',
  'CONCLAVECTL_DIAL_TIMEOUT=20s',
  'CONCLAVECTL_COMMAND_TIMEOUT=30s',
  'AWS_EC2_METADATA_DISABLED=true',
];

const hostsOf = (site: Site) => site.hosts as [Host, Host, Host];
const accepting = (risks: string) => (script: string) =>
  script.replace('recover restore', `$& --accept ${risks}`);

/** Matches whole addresses, because that of the S3 server begins like a host's. */
function replaceAddress(site: Site, lost: Host, added: Host): void {
  site.editEnv((text) =>
    text.replace(/[\d.]+/g, (one) => (one === lost.address ? added.address : one)),
  );
}

async function rollOut(site: Site): Promise<void> {
  for (const host of site.hosts) await site.copyTo(host);
  await site.followOnAll(UPDATE, 1);
}

async function createDirectory(site: Site, nameOf = (host: Host) => host.address): Promise<void> {
  const script = site.script('Create the cluster');
  await site.onWorkstation(
    script.replace('10.0.0.1,10.0.0.2,10.0.0.3', site.hosts.map(nameOf).join()),
  );
  site.editEnv((text) => `${text}${TEST_SETTINGS.join('\n')}\n`);
  for (const host of site.hosts) await site.copyTo(host);
}

async function bootstrap(site: Site): Promise<void> {
  site.hosts = await Promise.all([1, 2, 3].map((number) => site.createHost(number)));
  await createDirectory(site);
  const [first, , third] = hostsOf(site);
  for (const host of site.hosts.toReversed())
    await host.shell(site.script('Create the cluster', 1));
  await site.startService(third);
  const inService = (command: string) =>
    third.shell(`docker compose exec -T app ${command}`, 'compose-service');
  assert.equal(await inService('ls /credentials'), 'ca.crt\nuser.crt\nuser.key');
  const asApp =
    'conclavectl --endpoints https://conclave:2379 --cacert /c/ca.crt --cert /c/user.crt --key /c/user.key';
  await assert.rejects(
    third.shell(
      `docker run --rm --network conclave_clients -v app-credentials:/c ${site.image} ${asApp} get secret`,
    ),
    /permission denied/,
  );
  const report = await first.shell(`${site.script('Run conclavectl').trim()} || test $? = 1`);
  // A busy machine causes warnings about latency.
  assert.match(report, /^gateways: 3 connected$[^]*^(healthy|warning): 3 members/m);
  assert.doesNotMatch(report, /no-compaction/);
  await site.startApplication();
}

async function expectNoToken(site: Site, host: Host): Promise<void> {
  const token = /^CONCLAVE_TOKEN=(.*)$/m.exec(String(site.read('.env')))?.[1] ?? '';
  const lines = (await host.shell('docker compose logs')).split('\n');
  assert.deepEqual(
    lines.filter((line) => line.includes(token)),
    [],
  );
}

/** The lost host also ran the first discovery service in the list. */
async function replaceHost(site: Site): Promise<void> {
  const [lost, second, third] = hostsOf(site);
  await lost.powerOff();
  await site.ledger.more(20, 300);
  // After a restart, NATS no longer has the name of the lost server.
  for (const host of [second, third]) await host.shell('docker compose restart nats');
  await site.expectFinding(/member-down/, [second, third]);
  // The slip: this leaves the NATS server.
  await second.conclavectl('member remove member-10-0-0-1');
  await site.expectFinding(/hosts-differ: NATS has 3 servers/, [second, third]);
  assert.match(await second.shell(site.script(REPLACE)), /Removed the NATS server/);
  assert.match(
    await second.shell(`${site.script(REPLACE).trimEnd()} || echo "exit code $?"`),
    /nothing was removed[^]*exit code [1-9]/,
  );
  const added = await site.createHost(4);
  replaceAddress(site, lost, added);
  await site.copyTo(added);
  await added.shell(site.script(REPLACE, 1));
  site.hosts = [second, third, added];
  await site.startApplication();
  await site.checkWhole();
  await site.expectFinding(/hosts-differ: .env lists the host 10.0.0.1/, [second, third]);
  await expectNoToken(site, added);
  await rollOut(site);
}

/** The lost host returns as a clone of a running one: first with its name, and then with its data. */
async function copyHost(site: Site): Promise<void> {
  const [original] = hostsOf(site);
  const [clone] = site.all as [Host];
  const members = await original.conclavectl('member list');
  await clone.boot();
  await clone.shell('docker compose down --volumes');
  await site.copyTo(clone);
  await clone.shell('echo CONCLAVE_NAME=member-10-0-0-2 >> .env; docker compose up -d member');
  await until('the copy waits', 180, async () =>
    assert.match(
      await clone.shell('docker compose logs member'),
      /has the same name and is running/,
    ),
  );
  const dataOf = (host: Host) =>
    host.shell("docker volume inspect -f '{{.Mountpoint}}' conclave_member-data");
  await clone.shell('docker compose stop member');
  await clone.asRoot(`cp -a ${await dataOf(original)}/. ${await dataOf(clone)} || true`);
  await site.copyTo(clone);
  await assert.rejects(clone.shell('docker compose up -d'), /setup/);
  assert.match(await clone.shell('docker compose logs setup'), /not an address of this host/);
  assert.equal(await original.conclavectl('member list'), members);
  await clone.shell('docker compose down --volumes');
  await clone.powerOff();
  // NATS may have admitted the removed server again when its host started.
  const output = await original.shell(`${site.script(REPLACE).trimEnd()} || true`);
  assert.match(output, /Removed the NATS server|nothing was removed/);
}

async function rebootWithoutDiscovery(site: Site): Promise<void> {
  for (const host of site.hosts) await host.shell('docker compose stop discovery');
  await Promise.all(site.hosts.map((host) => host.powerOff()));
  await Promise.all(site.hosts.map((host) => host.boot()));
  await site.checkWhole();
  for (const host of site.hosts) {
    assert.equal(await host.shell('docker compose ps -q discovery'), '');
    await host.shell('docker compose up -d --wait');
  }
}

async function changeImage(site: Site, image: string, takesFile = true): Promise<void> {
  site.editEnv((text) => text.replace(site.image, image));
  site.image = image;
  if (takesFile) await site.onWorkstation(`cd conclave; ${site.script(UPDATE)}`);
  const { failures } = site.ledger;
  await rollOut(site);
  assert.equal(site.ledger.failures, failures, site.ledger.lastFailure);
}

async function upgrade(site: Site): Promise<void> {
  // The previous release's Compose file must work with the new image.
  await changeImage(site, UPGRADE_IMAGE, false);
  await changeImage(site, UPGRADE_IMAGE);
}

async function upgradeWithDowntime(site: Site): Promise<void> {
  await site.followOnAll('Upgrade with downtime');
  await site.followOnAll('Upgrade with downtime', 1);
}

/** The other hosts and the workstation keep the first access.yml, which grants everything. */
function withdrawAccess(site: Site): Promise<void> {
  const [, second] = hostsOf(site);
  const thenWhole = (step: () => Promise<void>) => () => step().then(() => site.checkWhole());
  return testComposeWithdrawal({
    directory: second.directory,
    shell: (script) => second.shell(script),
    servers: () => site.servers(),
    revocation: site.script('Withdraw access'),
    async afterFirstDeclaration() {
      await second.shell(`cp access.yml *.password ${site.original}`);
      for (const host of site.hosts) await site.copyTo(host);
    },
    disturbances: {
      'a downgrade': thenWhole(() => changeImage(site, FIRST_IMAGE)),
      'an upgrade': thenWhole(() => changeImage(site, UPGRADE_IMAGE)),
      'a reboot': thenWhole(() => rebootWithoutDiscovery(site)),
      'a new host': thenWhole(() => replaceHost(site)),
    },
  });
}

/** Returns the settings for an S3 server on the hosts' network, or none if SeaweedFS is not installed. */
async function startS3(site: Site): Promise<string> {
  if ((await run('sh', ['-c', 'command -v weed || true'])) === '') {
    reportSkipped('S3 on three hosts', 'requires weed');
    return '';
  }
  const s3 = await S3Server.start();
  const port = Number(new URL(s3.env['AWS_ENDPOINT_URL'] ?? '').port);
  const relay = createServer((client) => {
    const server = connect(port, '127.0.0.1').on('error', () => client.destroy());
    client
      .on('error', () => server.destroy())
      .pipe(server)
      .pipe(client);
    client.unref();
  }).listen(port, '10.0.0.254');
  site.cleanups.push(
    () => relay.close(),
    () => s3.stop(),
  );
  const access = ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'REGION'].map(
    (name) => `AWS_${name}=${s3.env[`AWS_${name}`]}\n`,
  );
  return `${access.join('')}AWS_ENDPOINT_URL=http://10.0.0.254:${port}\nCONCLAVE_BACKUP_URL=${s3.url('conclave')}\n`;
}

async function enableBackup(site: Site): Promise<void> {
  const shared = path.join(site.folder, 'backup');
  fs.mkdirSync(shared);
  fs.chownSync(shared, 1000, 1000);
  const [backup = ''] = codeBlocks(GUIDE, 'dotenv', 'Back up the data');
  const s3 = await startS3(site);
  site.editEnv((text) => text + backup.replace('/mnt/shared/conclave', shared) + s3);
  await rollOut(site);
}

async function followDoctor(site: Site): Promise<void> {
  const host = site.pick(site.hosts);
  const advised = {
    conclavectl: (args: string) => host.conclavectl(`${args} 2> /dev/null || true`),
    shell: (line: string) => host.shell(line),
  };
  await followClientAdvice(advised);
  assert.match(await host.conclavectl('snapshot save /dev/shm/a'), /a path in the container/);
  await host.shell('docker compose stop member');
  await followAdvice(advised, 'member-down');
}

async function monitor(site: Site): Promise<void> {
  const [first] = hostsOf(site);
  await first.shell('COMPOSE_PROFILES=observe docker compose up -d prometheus');
  const query =
    "fetch('http://127.0.0.1:9090/api/v1/query?query=sum(up)').then((r) => r.text()).then(console.log)";
  await until('Prometheus scrapes every member and gateway', 120, async () =>
    assert.match(await first.shell(`docker compose exec -T member node -e "${query}"`), /,"6"\]/),
  );
  await first.shell('docker compose rm --stop --force prometheus');
}

async function replaceData(site: Site): Promise<void> {
  const [first, second] = hostsOf(site);
  const members = await first.conclavectl('member list');
  await second.shell(site.script("Replace a member's data"));
  assert.notEqual(await first.conclavectl('member list'), members);
}

/** NATS keeps running on a removed host, but stores nothing. */
async function removeRunningHost(site: Site): Promise<void> {
  const [first, second] = hostsOf(site);
  await first.conclavectl(`compose remove-host member-10-0-0-${second.number}`);
  await site.expectFinding(/hosts-differ: .env lists the host/, [first]);
  await second.shell(site.script("Replace a member's data"));
  await site.expectFinding(/NATS cluster does not include[^]*docker compose restart nats/);
  await second.shell('docker compose restart nats');
  await until('NATS admits the host again', 420, () => site.checkNoFinding(second));
}

async function loseQuorum(site: Site): Promise<void> {
  const [survivor, second, third] = hostsOf(site);
  const lostEarlier = site.all.find((host) => !site.hosts.includes(host));
  const { count } = site.ledger;
  await site.ledger.more(20, 300);
  await Promise.all([second.powerOff(), third.powerOff()]);
  const heading = 'Continue from one survivor';
  await survivor.shell(site.script(heading));
  site.ledger.forgetAfter(count);
  await site.ledger.more(5, 120);
  await lostEarlier?.boot();
  const returned = lostEarlier ?? (await site.createHost(4));
  const added = await site.createHost(5);
  replaceAddress(site, second, returned);
  replaceAddress(site, third, added);
  site.hosts = [survivor, returned, added];
  for (const host of site.hosts) await site.copyTo(host);
  await survivor.shell(site.script(heading, 1));
  for (const host of [returned, added]) await host.shell(site.script(REPLACE, 1));
  await site.startApplication();
}

async function restoreBackup(site: Site): Promise<void> {
  const [first] = hostsOf(site);
  const { count } = site.ledger;
  const revision = Number(
    /"Revision" : (\d+)/.exec(await first.conclavectl('get none -w fields'))?.[1],
  );
  await until('the backup has the writes', 120, async () => {
    const pages = site.hosts.map(async ({ address }) =>
      (await fetch(`http://${address}:2381/metrics`)).text(),
    );
    return (await Promise.all(pages)).some(
      (page) => Number(/^conclave_archive_revision (.+)$/m.exec(page)?.[1]) >= revision,
    );
  });
  const verify = 'backup verify --latest --from "$(. ./.env; echo $CONCLAVE_BACKUP_URL)"';
  await assert.rejects(first.conclavectl(verify), /encrypted/);
  await first.conclavectl(`${verify} --backup-key-file secrets/backup-key`);
  await site.followOnAll(RESTORE);
  await site.followOnAll(RESTORE, 1, accepting('lost-writes'));
  await site.followOnAll(RESTORE, 3);
  site.ledger.forgetAfter(count);
}

async function saveSnapshot(site: Site, host: Host, directory: string): Promise<void> {
  await host.shell(site.script('Back up the data'), directory);
  const file = path.join(host.home, directory, 'backup.snapshot');
  assert.equal(fs.statSync(file).uid, OPERATOR_UID);
  fs.renameSync(file, path.join(site.folder, 'backup.snapshot'));
}

async function restoreFile(site: Site): Promise<void> {
  for (const host of site.hosts) await host.shell(`cp ${site.folder}/backup.snapshot .`);
  await site.followOnAll(RESTORE, 2);
  await site.followOnAll(RESTORE, 3);
}

async function restoreSnapshot(site: Site): Promise<void> {
  const [first] = hostsOf(site);
  const { count } = site.ledger;
  await saveSnapshot(site, first, 'conclave');
  await first.conclavectl('put after-the-snapshot lost');
  // Without a list, only the members preserve this revocation.
  site.withdrawn.push(await issueCredentials(first, 'app'));
  await first.shell('mkdir app/ca; cp app/ca.crt app/ca');
  await first.conclavectl('certs revoke app/ca app/user.crt');
  await first.shell('rm -r app');
  await site.followOnAll(RESTORE);
  for (const host of site.hosts) await host.shell(`cp ${site.folder}/backup.snapshot .`);
  await site.followOnAll(RESTORE, 2, accepting('lost-writes'));
  // The slip: only one host is started.
  await first.shell(site.script(RESTORE, 3));
  await site.expectFinding(RegExp(`member-10-0-0-${first.number}.* wait`));
  await site.followOnAll(RESTORE, 3);
  site.ledger.forgetAfter(count);
  await until(
    'the later write is gone',
    120,
    async () => (await first.conclavectl('get after-the-snapshot')) === '',
  );
}

/** Starts again from empty hosts, which are now listed by their DNS names. */
async function moveFromOneHost(site: Site): Promise<void> {
  const [first] = hostsOf(site);
  await site.ledger.stop();
  site.ledger.forgetAfter(0);
  for (const host of site.hosts) {
    await host.shell(
      '(cd compose-service && docker compose down) || true; cd conclave; docker compose down --volumes; cd ..; rm -r conclave',
      '.',
    );
  }
  fs.rmSync(site.original, { recursive: true });
  site.copiesCaKey = true;
  await first.asRoot(
    `mkdir stack; cp -R ${ROOT}/docker-compose.yml ${ROOT}/deploy stack; chown ${OPERATOR_UID} stack
    echo CONCLAVE_IMAGE=${site.image} > stack/.env`,
    '.',
  );
  await first.shell(
    'docker compose up -d --wait; docker compose run --rm conclavectl put moved yes',
    'stack',
  );
  await saveSnapshot(site, first, 'stack');
  await first.shell('docker compose down', 'stack');
  await createDirectory(site, ({ number }) => `host${number}.test`);
  await restoreFile(site);
  await site.startService(hostsOf(site)[2]);
  assert.equal(await first.conclavectl('get moved --print-value-only'), 'yes');
  await expectNoToken(site, first);
  await site.startApplication();
}

export const STEPS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  bootstrap,
  upgrade,
  'upgrade-with-downtime': upgradeWithDowntime,
  monitor,
  advice: followDoctor,
  'two-years': twoYears,
  'downgrade-reboot-replace': withdrawAccess,
  'copy-host': copyHost,
  revoke,
  'remove-ca-key': removeCaKey,
  backup: enableBackup,
  'replace-data': replaceData,
  'remove-running-host': removeRunningHost,
  'lose-quorum': loseQuorum,
  'restore-backup': restoreBackup,
  'restore-snapshot': restoreSnapshot,
  'move-from-one-host': moveFromOneHost,
  'replace-ca': replaceCa,
};
