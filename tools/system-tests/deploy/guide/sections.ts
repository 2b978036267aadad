/** The sections of the Compose guide, with the failures that they repair and their expected results. */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { codeBlocks } from '../../../../apps/e2e/src/testing/doc-blocks.js';
import { httpGet } from '../../../../apps/e2e/src/testing/process.js';
import { issueCredentials } from '../compose-withdrawal.js';
import { docker, until } from '../engine.js';
import { bootstrapAnother } from './second-cluster.js';
import { GUIDE, type Stack } from './stack.js';

export interface Section {
  run(stack: Stack, heading: string): Promise<void>;
  /** If set, the cluster is down for a while. Otherwise, no write of the application may fail. */
  readonly isOutage?: true;
}

async function configureAndFollow(stack: Stack, heading: string): Promise<void> {
  stack.configure(heading);
  await stack.follow(heading);
}

export function natsToken({ project }: Stack): Promise<string> {
  return project.compose('exec', '-T', 'nats', 'cat', '/stack/nats-token');
}

async function clusterOf(stack: Stack): Promise<string[]> {
  return (await stack.etcdctl('member list')).split('\n');
}

async function enableTls(stack: Stack, heading: string): Promise<void> {
  if (!stack.isSecure) {
    stack.configure(heading, 1);
    await assert.rejects(stack.shell('sh deploy/rolling-update.sh'), /has no certificate yet/);
  }
  await configureAndFollow(stack, heading);
  await stack.follow(heading, 1);
  await stack.useCertificates();
  stack.configure(heading, 1);
  await stack.follow(heading, 2);
  assert.doesNotMatch((await clusterOf(stack)).join(), /http:/);
  assert.equal((await httpGet(`http://${stack.address('GATEWAY2_PORT')}/version`)).status, 400);
  const withoutTls = 'COMPOSE_FILE=docker-compose.yml sh deploy/rolling-update.sh';
  await assert.rejects(stack.shell(withoutTls), /does not list deploy\/secure.yml/);
  await stack.follow(heading, 3);
  assert.ok(fs.statSync(path.join(stack.directory, 'certs/user-root.p12')).size > 0);
  // The remaining sections must work with authentication too.
  await stack.conclavectl('user add root --no-password');
  await stack.conclavectl('auth enable');
  assert.match(await stack.conclavectl('auth status'), /Authentication Status: true/);
}

async function giveCredentials(stack: Stack, heading: string): Promise<void> {
  const { credentialsVolume: volume, directory, project } = stack;
  const [access = '', override = ''] = codeBlocks(GUIDE, 'yaml', heading);
  const write = (name: string, text: string) => fs.writeFileSync(path.join(directory, name), text);
  write('access.yml', access);
  await stack.follow(heading);
  const put = (key: string) =>
    stack.shell(
      `docker run --rm --network ${project.name}_clients -v ${volume}:/c:ro -w /c ${stack.get('CONCLAVE_IMAGE')} ` +
        `conclavectl put ${key} hello --endpoints https://conclave:2379 --cacert ca.crt --cert user.crt --key user.key`,
    );
  assert.equal(await put('app/greeting'), 'OK');
  await assert.rejects(put('greeting'), /permission denied/);

  const files = stack.get('COMPOSE_FILE');
  write('credentials.yml', override.replaceAll('app-credentials', volume));
  stack.set('COMPOSE_FILE', `${files}:credentials.yml`);
  await stack.shell('docker compose up -d --wait renewal');
  await until('the credentials are renewed', 60, async () =>
    assert.doesNotMatch(await stack.follow(heading), /renewed only if/),
  );
  stack.set('COMPOSE_FILE', files);
}

async function revoke(stack: Stack, heading: string): Promise<void> {
  const issue = async () => {
    const secrets = await issueCredentials(stack, 'app', '--uid "$(id -u)"');
    assert.ok(await stack.accepts(secrets), 'new credentials are rejected');
    return secrets;
  };
  fs.mkdirSync(path.join(stack.directory, 'app'), { recursive: true });
  stack.withdrawn.push(await issue());
  await stack.follow(heading);
  stack.withdrawn.push(await issue());
  await stack.shell('sh deploy/stack.sh revoke app/user.crt');
}

async function protectFeed(stack: Stack, heading: string): Promise<void> {
  const previous = await natsToken(stack);
  const printed = (await stack.follow(heading)).split('\n').at(-1) ?? '';
  stack.isFeedSecure = true;
  await stack.checkFeed(printed);
  await assert.rejects(stack.lastChange(previous, 'probe'), /Authorization Violation/i);
  assert.doesNotMatch(await stack.conclavectl('doctor'), /default-feed-token/);

  const own = path.join(stack.directory, 'own-token');
  const apply = { first: 'sh deploy/rolling-update.sh', second: 'docker compose up setup' };
  for (const [token, command] of Object.entries(apply)) {
    fs.writeFileSync(`${own}.new`, token, { mode: 0o644 });
    fs.renameSync(`${own}.new`, own);
    await stack.shell(`NATS_TOKEN_FILE=${own} ${command}`);
    await stack.checkFeed(token);
  }
  await assert.rejects(stack.lastChange('first', 'probe'), /Authorization Violation/i);
  await stack.shell('docker compose up setup');
}

async function replaceCa(stack: Stack, heading: string): Promise<void> {
  const read = (file: string): Buffer => fs.readFileSync(path.join(stack.directory, 'certs', file));
  const [cert, key] = [read('user-root.crt'), read('user-root.key')];
  for (const stage of [0, 1, 2]) {
    await stack.follow(heading, stage);
    await stack.useCertificates();
    const url = `https://${stack.address('GATEWAY1_PORT')}/version`;
    const { status } = await httpGet(url, { ca: read('ca.crt'), cert, key });
    assert.equal(status === 200, stage < 2, `the previous certificate after stage ${stage + 1}`);
  }
}

async function replaceMember(stack: Stack, heading: string): Promise<void> {
  const entry = async () => (await clusterOf(stack)).find((line) => line.includes('node3'));
  const before = await entry();
  await stack.follow(heading);
  assert.notEqual(await entry(), before);
}

async function continueFromSurvivor(stack: Stack, heading: string): Promise<void> {
  const { project, ledger } = stack;
  const { count } = ledger;
  await project.compose('exec', '-T', 'node1', 'node', '/opt/conclave/healthcheck.js');
  const lost = (await clusterOf(stack)).map((line) => line.split(', ')[2] ?? '');
  for (const node of lost.filter((name) => name !== 'node1')) {
    await docker('rm', '-f', await project.container(node));
    await docker('volume', 'rm', `${project.name}_${node}-data`);
  }
  await stack.follow(heading);
  ledger.forgetAfter(count);
  assert.match(await stack.follow(heading), /no member was forced/);
}

async function restoreBackup(stack: Stack, heading: string): Promise<void> {
  const { project, ledger } = stack;
  const { count } = ledger;
  const revision = await revisionOf(stack);
  await until('the backup has the writes', 90, async () => {
    const nodes = (await clusterOf(stack)).map((line) => line.split(', ')[2] ?? '');
    const uploaded = nodes.map((node) => project.metric(node, 'conclave_archive_revision'));
    return (await Promise.all(uploaded)).some((one) => one >= revision);
  });
  await configureAndFollow(stack, heading);
  ledger.forgetAfter(count);
}

async function restoreSnapshot(stack: Stack, heading: string): Promise<void> {
  const { count } = stack.ledger;
  await stack.etcdctl('snapshot save backup.snapshot');
  await stack.etcdctl('put after-the-snapshot lost');
  const revision = await revisionOf(stack);
  await assert.rejects(stack.shell('sh deploy/stack.sh restore-snapshot .env'), /was not changed/);
  await stack.shell('docker compose restart node1 && docker compose up -d --wait node1');
  await stack.follow(heading);
  stack.ledger.forgetAfter(count);
  assert.equal(await stack.etcdctl('get after-the-snapshot'), '');
  await stack.etcdctl('put after-the-restore kept');
  assert.ok((await revisionOf(stack)) > revision + 1e6, 'no revisions were skipped');
}

async function revisionOf(stack: Stack): Promise<number> {
  return Number(/"Revision" : (\d+)/.exec(await stack.etcdctl('get none -w fields'))?.[1]);
}

/** In the order of the guide. "Enable monitoring" needs other images, and is tested by `--observe`. */
export const SECTIONS: Readonly<Record<string, Section>> = {
  'Start and stop the cluster': {
    async run(stack, heading) {
      assert.match(await stack.follow(heading), /^OK$[^]*: \d members/m);
      const volume = fs.mkdtempSync(path.join(stack.directory, 'saved-'));
      await stack.shell(
        `docker compose run --rm -v ${volume}:/data conclavectl snapshot save a.snapshot`,
      );
      assert.deepEqual(fs.readdirSync(volume), ['a.snapshot']);
      await assert.rejects(
        stack.shell('docker compose run --rm conclavectl snapshot save /data/a.snapshot'),
        /nothing was saved/,
      );
    },
  },
  'Change a setting or upgrade': {
    async run(stack, heading) {
      await configureAndFollow(stack, heading);
      assert.equal(await stack.project.metric('node2', 'etcd_server_quota_backend_bytes'), 2 ** 32);
    },
  },
  'Upgrade with downtime': {
    async run(stack, heading) {
      await stack.follow(heading);
      await stack.follow(heading, 1);
    },
    isOutage: true,
  },
  'Enable TLS': { run: enableTls },
  'Give a service its credentials': { run: giveCredentials },
  'Bootstrap another cluster': { run: bootstrapAnother },
  'Revoke a certificate': { run: revoke },
  'Protect the change feed': { run: protectFeed },
  'Replace the CA': { run: replaceCa },
  'Run five members': { run: configureAndFollow },
  'Return to three members': {
    async run(stack, heading) {
      stack.profiles.delete('five-members');
      stack.set('COMPOSE_PROFILES', '');
      await stack.follow(heading);
    },
  },
  'Add gateways': {
    async run(stack, heading) {
      await configureAndFollow(stack, heading);
      assert.equal(await stack.etcdctl('put greeting hello', 'GATEWAY4_PORT'), 'OK');
    },
  },
  'Enable continuous backup': { run: configureAndFollow },
  'Replace a failed member': { run: replaceMember },
  'Continue from one survivor': { run: continueFromSurvivor, isOutage: true },
  'Restore the cluster from the backup': { run: restoreBackup, isOutage: true },
  'Restore a snapshot': { run: restoreSnapshot, isOutage: true },
};

/** Throws unless every member of the stack votes, and `doctor` finds nothing critical. */
export async function checkWhole(stack: Stack): Promise<void> {
  const size = stack.profiles.has('five-members') ? 5 : 3;
  await until('the cluster is whole', 90, async () => {
    const voters = (await clusterOf(stack)).filter((line) => /, started, .*false$/.test(line));
    assert.equal(voters.length, size);
    const report = await stack.conclavectl('doctor');
    assert.match(report, RegExp(`^(healthy|warning): ${size} `, 'm'));
    assert.doesNotMatch(report, /host-service-failing/);
  });
  for (const one of stack.withdrawn)
    assert.ok(!(await stack.accepts(one)), 'a revoked certificate works');
}
