/**
 * Administers a cluster with TLS and authentication while a bystander runs at each of two gateways. A
 * bystander must notice a step only if the step is aimed at it.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { Bystander, type Disturbances } from '../testing/cluster/bystander.js';
import { type GatewaySlot, TestCluster } from '../testing/cluster/cluster.js';
import { EXISTING, leaderOf, waitForRemoval } from '../testing/cluster/membership.js';
import {
  type ClientTls,
  type HttpServerProcess,
  type MemberBuild,
  PREVIOUS_RELEASE,
  bundleRelease,
  healthy,
  runApp,
  until,
} from '../testing/process.js';

const PREFIX = 'app/config/';
const directory = mkdtempSync(join(tmpdir(), 'administration-'));
const certificates = join(directory, 'certs');
let report: string;
let cluster: TestCluster;
let connection: string[];
const bystanders: Bystander[] = [];

const readPem = (name: string): Buffer => readFileSync(join(certificates, name));
const credentials = (name: string): ClientTls => ({
  ca: readPem('ca.crt'),
  cert: readPem(`user-${name}.crt`),
  key: readPem(`user-${name}.key`),
});

async function ctl(line: string, input = ''): Promise<string> {
  const args = [...line.split(' '), ...(line.startsWith('certs ') ? [] : connection)];
  const { code, stdout, stderr } = await runApp('cli', args, { cwd: directory, input });
  if (code !== 0) throw new Error(`${line} exited with ${code}: ${stderr}`);
  return stdout;
}

const declaration = (role: string, prefix: string, access = 'readwrite'): string => `
authentication: true
roles:
  ${role}:
    permissions:
      - { prefix: ${prefix}, access: ${access} }
users:
  root: { passwordFile: password }
  app: { passwordFile: password, roles: [${role}] }
`;

function apply(text: string): Promise<string> {
  writeFileSync(join(directory, 'access.yml'), text);
  return ctl('apply access.yml --prune');
}

async function startBystander({ clientUrl: endpoint }: GatewaySlot): Promise<Bystander> {
  // No user has this certificate's name, so all access depends on the password.
  const tls = (): ClientTls => credentials('host');
  const options = { endpoint, user: 'app', password: 'secret', prefix: PREFIX, tls };
  const bystander = await Bystander.start(options);
  bystanders.push(bystander);
  return bystander;
}

async function expectUndisturbed(): Promise<void> {
  expect(await Promise.all(bystanders.map((one) => one.disturbances()))).toEqual([{}, {}]);
}

async function restartMembers(build: MemberBuild): Promise<void> {
  for (const member of cluster.members) {
    await member.process.stop('SIGTERM');
    member.build = build;
    cluster.startMember(member);
    await healthy(member, undefined, cluster.tls);
  }
}

async function servedSerial({ clientUrl }: HttpServerProcess): Promise<string | undefined> {
  const socket = connect(Number(new URL(clientUrl).port), '127.0.0.1', credentials('root'));
  await once(socket, 'secureConnect');
  const serial = socket.getPeerX509Certificate()?.serialNumber;
  socket.destroy();
  return serial;
}

async function startCluster(build: MemberBuild): Promise<void> {
  const archive = pathToFileURL(mkdtempSync(join(directory, 'archive-'))).href;
  const flagsOf = (title: string): string[] =>
    report
      .split('\n\n')
      .find((part) => part.startsWith(title))
      ?.match(/--\S+/g) ?? [];
  cluster = await TestCluster.start({
    members: 3,
    gateways: 2,
    tls: true,
    flags: [...flagsOf('conclave-node'), '--bcrypt-cost=4', `--backup-url=${archive}`],
    gatewayFlags: () => flagsOf('conclave-gateway'),
    before: async (created) => {
      created.tls = credentials('root');
      for (const member of created.members) member.build = build;
    },
  });
  connection = [
    ...flagsOf('etcdctl and conclavectl as root'),
    `--endpoints=${cluster.gatewayUrl}`,
    '--command-timeout=30s',
  ];
}

beforeAll(async () => {
  writeFileSync(join(directory, 'password'), 'secret');
  report = await ctl(`certs init ${certificates} --hosts 127.0.0.1 --users root,host`);
  await startCluster('node');
});
beforeEach(() => apply(declaration('app', PREFIX)));
afterEach(() => Promise.all(bystanders.splice(0).map((one) => one.stop())));
afterAll(() => cluster?.stop());

describe('a bystander does not notice', () => {
  beforeEach(() => Promise.all(cluster.gateways.map(startBystander)));

  test('that apply widens its prefix and narrows it again', async () => {
    expect(await apply(declaration('app', 'app/'))).toContain('- role app: readwrite');
    await expectUndisturbed();
    expect(await apply(declaration('app', PREFIX))).toContain('- role app: readwrite');
    await expectUndisturbed();
  });

  test('that apply renames its role', async () => {
    await apply(declaration('web', PREFIX));
    expect(await ctl('role list')).toBe('root\nweb\n');
    await expectUndisturbed();
  });

  test('apply --prune of an export', async () => {
    const exported = await ctl('export -w yaml');
    await ctl('user add other:secret');
    await ctl('user grant-role other app');
    expect(await apply(exported)).toContain('- user other');
    await expectUndisturbed();
  });

  test('a certificate renewal', async () => {
    const { members: member, gateways: gateway } = cluster;
    const previous = readPem('member.crt');
    await ctl(`certs renew ${certificates}`);
    expect(readPem('member.crt')).not.toEqual(previous);
    for (const [kind, servers] of Object.entries({ member, gateway })) {
      const { serialNumber } = new X509Certificate(readPem(`${kind}.crt`));
      for (const server of servers) {
        await until(
          'the new certificate',
          async () => (await servedSerial(server)) === serialNumber,
        );
      }
    }
    await expectUndisturbed();
  });

  test('a backup', async () => {
    await ctl('snapshot save backup.db');
    await ctl('snapshot status backup.db');
    await expectUndisturbed();
  });

  test('a compaction and a defragmentation', async () => {
    const { revision } = JSON.parse(await ctl('get none -w json')).header;
    await ctl(`compaction ${revision} --physical`);
    await ctl('defrag --cluster');
    await expectUndisturbed();
  });

  test('a rolling update of the members', async () => {
    await restartMembers('node');
    await expectUndisturbed();
  });

  exhaustiveOnly(testWithCommits(PREVIOUS_RELEASE))('an upgrade and a downgrade', async () => {
    await bundleRelease(PREVIOUS_RELEASE);
    // A cluster that this build has bootstrapped is finalized, so it might not be able to downgrade.
    const previous = `node-${PREVIOUS_RELEASE}` as const;
    await Promise.all(bystanders.splice(0).map((one) => one.stop()));
    await cluster.stop();
    await startCluster(previous);
    await apply(declaration('app', PREFIX));
    await Promise.all(cluster.gateways.map(startBystander));
    for (const build of ['node', previous, 'node'] as const) await restartMembers(build);
    await expectUndisturbed();
  });

  test('that a member is added and the leader is removed', async () => {
    const added = await cluster.newMember('m4');
    const start = async (): Promise<void> => {
      await until('m4 is listed', async () => (await ctl('member list')).includes(added.peerUrl));
      cluster.startMember(added, EXISTING);
    };
    await Promise.all([ctl(`member add m4 --peer-urls ${added.peerUrl}`), start()]);
    await cluster.ready();
    await expectUndisturbed();

    const leader = await leaderOf(cluster);
    await ctl(`member remove ${leader.name}`);
    await waitForRemoval(leader);
    cluster.forget(leader);
    await expectUndisturbed();
  });
});

describe('a bystander notices', () => {
  const denied = expect.stringContaining('permission denied');
  const lost = expect.stringContaining('the lock is lost');
  const any = expect.any(String);
  const gateway = (): GatewaySlot => cluster.gateways[1] as GatewaySlot;
  const restartGateway = async (): Promise<void> => {
    await gateway().process.stop();
    cluster.startGateway(gateway());
    await cluster.ready();
  };

  test.each<[string, (target: Bystander) => Promise<unknown>, Disturbances]>([
    [
      'a change of its password',
      () => ctl('user passwd app --interactive=false', 'changed\n'),
      expect.objectContaining({ password: expect.stringContaining('authentication failed') }),
    ],
    [
      'the loss of write permission',
      () => apply(declaration('app', PREFIX, 'read')),
      expect.objectContaining({ writes: denied }),
    ],
    [
      'the loss of read permission',
      () => apply(declaration('app', PREFIX, 'write')),
      expect.objectContaining({ watch: denied, writes: denied, lock: denied }),
    ],
    [
      'a write to its key',
      ({ key }) => ctl(`put ${key} other`),
      { watch: expect.stringContaining('"other"'), writes: expect.stringContaining('version') },
    ],
    [
      'the revocation of its lease',
      ({ leaseId }) => ctl(`lease revoke ${leaseId.toString(16)}`),
      { lease: 'the lease no longer exists', lock: lost },
    ],
    ['the deletion of its lock', ({ lockKey }) => ctl(`del ${lockKey}`), { lock: lost }],
    [
      'a restart of its gateway',
      restartGateway,
      expect.objectContaining({ watch: any, lease: any }),
    ],
  ])('%s', async (_name, step, expected) => {
    const bystander = await startBystander(gateway());
    await step(bystander);
    expect(await bystander.disturbances()).toEqual(expected);
  });
});
