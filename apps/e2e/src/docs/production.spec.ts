/**
 * Follows the guides for production, discovery and gateways on three hosts, and then the emergency
 * procedures. Each test starts from the previous one's result, and each block is pasted twice. The hosts are
 * directories and processes, or with `SYSTEMD_ROOT`, containers that run systemd (`.ci/run --gate systemd`).
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { exhaustiveOnly, isExhaustive } from '@conclave/testkit/exhaustive';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { codeBlocks } from '../testing/doc-blocks.js';
import { containerSite } from '../testing/hosts/container-site.js';
import {
  DISCOVERY,
  EMERGENCIES,
  GATEWAYS,
  SECURITY,
  SETUP,
  SETUP_STEPS,
  follow,
  hostsOf,
  read,
  repeat,
  run,
  withDiscovery,
} from '../testing/hosts/manual.js';
import { processSite } from '../testing/hosts/process-site.js';
import {
  ADD_SERVICE,
  type UserTls,
  expectGatewaysServe,
  gatewayUrls,
  newClient,
  userTls,
  whileWriting,
  withBystanders,
} from '../testing/hosts/services.js';
import type { Host, Site } from '../testing/hosts/site.js';
import { REPO_ROOT } from '../testing/paths.js';
import {
  type MemberBuild,
  PREVIOUS_RELEASE,
  bundleRelease,
  httpGet,
  run as runProgram,
  until,
} from '../testing/process.js';
import {
  type AccessDeployment,
  PASSWORD_FILES,
  readKeyAs,
  testWithdrawal,
} from '../testing/withdrawal.js';
import {
  type AdvisedSite,
  followAdvice,
  followClientAdvice,
} from '../testing/recovery/follow-advice.js';

const SYSTEMD_ROOT = process.env['SYSTEMD_ROOT'];
/** A cluster that this build has bootstrapped is finalized, so it might not be able to downgrade. */
const PREVIOUS_BUILD =
  isExhaustive || SYSTEMD_ROOT !== undefined ? (`node-${PREVIOUS_RELEASE}` as const) : null;

let site: Site;
let [n1, n2, n3, workstation] = [] as unknown as [Host, Host, Host, Host];
let hosts: readonly Host[] = [];
let greeting = 'hello';
let hasGateways = false;

beforeAll(async () => {
  site = await (SYSTEMD_ROOT === undefined ? processSite() : containerSite(SYSTEMD_ROOT));
  ({ hosts, workstation } = site);
  [n1, n2, n3] = site.hosts;
});
afterEach(() => (hasGateways ? expectGatewaysServe(site, greeting) : undefined));
afterAll(() => site.stop());

/** Defines a test that needs the real systemd, or too much time for every run. */
const systemdTest = SYSTEMD_ROOT === undefined ? () => undefined : test;

function admin(args: string, host = n1): Promise<string> {
  return run(host, `. /etc/conclave/admin.env; conclavectl ${args}`);
}

/** Returns the names of the data directories, including those that were moved aside. */
function directories(): string[][] {
  return hosts.map(({ root }) => fs.readdirSync(join(root, 'var/lib/conclave/data')));
}

function statusOf(host: Host): Promise<string> {
  return run(host, 'systemctl show --property ActiveState,NRestarts,StatusText conclave-node');
}

function endpoints(scheme = 'https'): string[] {
  return [1, 2, 3].map((n) => site.url(`${scheme}://10.0.0.${n}:2379`));
}

function probe(path: string): Promise<{ status: number; body: string }[]> {
  return Promise.all([1, 2, 3].map((n) => httpGet(site.url(`http://10.0.0.${n}:2381${path}`))));
}

/** Resolves when every member votes, has the latest greeting, and has it in the backup. */
async function expectHealthy(): Promise<void> {
  await until('every member votes', async () =>
    (await probe('/readyz')).every(({ status }) => status === 200),
  );
  const endpoint = '--endpoints https://10.0.0.3:2379';
  const [entry] = JSON.parse(await admin(`get app/greeting -w json ${endpoint}`)).kvs;
  expect(atob(entry.value)).toBe(greeting);
  await until('the upload', async () => {
    const uploaded = (await probe('/metrics')).map(
      ({ body }) => /^conclave_archive_revision (\S+)$/m.exec(body)?.[1],
    );
    return uploaded.some((revision) => Number(revision) >= entry.mod_revision);
  });
}

async function write(value: string): Promise<void> {
  await admin(`put app/greeting ${(greeting = value)}`);
  await expectHealthy();
}

test('the setup gives a cluster with TLS, authentication and a backup', async () => {
  for (const step of SETUP_STEPS.slice(0, 2)) await follow(site, SETUP, step);
  if (PREVIOUS_BUILD !== null) {
    await bundleRelease(PREVIOUS_RELEASE);
    for (const host of hosts) host.install(PREVIOUS_BUILD);
  }
  for (const step of SETUP_STEPS.slice(2)) await follow(site, SETUP, step);
  if (PREVIOUS_BUILD !== null) await restartWith('node');
  await expectHealthy();
  const report = await follow(site, SETUP, '5. Check the cluster and the backup');
  expect(report).toContain(': 3 members');
  expect(report).not.toMatch(/open-to-all|no-backup|mixed-tls|localhost-urls/);
  const asApp = '--cacert pki/ca.crt --cert pki/user-app.crt --key pki/user-app.key';
  const outside = run(
    workstation,
    `conclavectl get other --endpoints https://10.0.0.1:2379 ${asApp}`,
  );
  await expect(outside).rejects.toThrow('permission denied');
  expect(
    await follow(site, 'docs/guides/operators/troubleshooting.md', 'Preview a start'),
  ).toContain('plan: continue');
});

test('discovery and two gateways are added', async () => {
  await follow(site, DISCOVERY, 'Install the service');
  await follow(site, GATEWAYS, 'Run gateways');
  await run(n1, ADD_SERVICE);
  hasGateways = true;
  // The containers keep --initial-cluster, and n1's gateway keeps --endpoints, so that both forms are tested.
  if (SYSTEMD_ROOT !== undefined) return;
  const useDiscovery = (host: Host, unit: string): Promise<string> => {
    const settings = String(read(host, `etc/default/${unit}`)).replaceAll(host.root, '');
    const save = `cat > /etc/default/${unit} <<EOF\n${withDiscovery(site, settings)}EOF`;
    return run(host, `${save}\nsystemctl restart ${unit}`);
  };
  for (const host of hosts) await useDiscovery(host, 'conclave-node');
  await useDiscovery(n2, 'conclave-gateway');
  await untilDoctor(/gateways: 2 connected/);
});

/** Waits until the report of `doctor` matches, or no longer does. */
function untilDoctor(pattern: RegExp, matches = true): Promise<void> {
  return until(`doctor ${matches ? 'reports' : 'omits'} ${pattern}`, async () => {
    const report = await admin('doctor || :');
    return report.includes(': 3 members') && pattern.test(report) === matches;
  });
}

testWithPrograms('promtool')(
  'Prometheus accepts the configuration and can reach its targets',
  async () => {
    const [config = ''] = codeBlocks(SETUP, 'yaml', '6. Set up monitoring');
    fs.writeFileSync(join(workstation.root, 'prometheus.yml'), config);
    fs.copyFileSync(
      join(REPO_ROOT, 'deploy/observe/alerts.yml'),
      join(workstation.root, 'alerts.yml'),
    );
    const checked = await runProgram('promtool', ['check', 'config', 'prometheus.yml'], {
      cwd: workstation.root,
    });
    expect(checked.stdout).toContain('rules found');
    const targets = config.match(/10\.0\.0\.\d:\d+/g) ?? [];
    const pages = await Promise.all(
      targets.map((one) => httpGet(site.url(`http://${one}/metrics`))),
    );
    expect(pages.map(({ status }) => status)).toEqual([200, 200, 200]);
  },
);

test('a change is undone from the backup after the space was freed', async () => {
  await write('mistake');
  expect(await follow(site, EMERGENCIES, 'Free database space')).toContain('compacted revision 4');
  await follow(site, EMERGENCIES, 'Undo a change');
  greeting = 'hello';
  await expectHealthy();
});

test('a renewal ends the warnings for members and gateways', () =>
  withBystanders(site, async () => {
    const [renew = '', install = ''] = codeBlocks(EMERGENCIES, 'sh', 'Renew the certificates');
    await run(workstation, renew.replace('renew pki', '$& --days 5'));
    await run(n1, install);
    await untilDoctor(/certificate-ends: gateway .* expires in 4 days/);
    await follow(site, EMERGENCIES, 'Renew the certificates');
    await untilDoctor(/certificate-ends/, false);
  }));

test('the console accepts the exported certificate', async () => {
  const passphrase = /.*password (\w+)/s.exec(
    await follow(site, SETUP, '7. Open the console'),
  )?.[1];
  const browser = {
    ca: userTls(site).ca,
    pfx: read(workstation, 'root/pki/user-root.p12'),
    passphrase,
  };
  const url = site.url('https://10.0.0.1:2379/console/');
  expect((await httpGet(url, browser)).status).toBe(200);
  expect((await httpGet(url, { ca: browser.ca })).status).toBe(0);
});

test('the CA is rotated while a client writes', async () => {
  const old = userTls(site);
  let tls = old;
  const connect = () => newClient({ endpoints: endpoints(), tls });
  const rotate = async (deploy: () => void): Promise<void> => {
    for (const stage of ['trust', 'issue', 'retire']) {
      const flag = stage === 'retire' ? ' --replace-ca' : '';
      await follow(site, SECURITY, 'Rotate the CA', (block) =>
        block.replace('--stage trust', `--stage ${stage}`).replace(' && rm', `${flag}$&`),
      );
      tls = userTls(site);
      deploy();
    }
  };
  await whileWriting('app/ca/', connect, () => withBystanders(site, rotate));
  for (const url of [...endpoints(), ...gatewayUrls(site)]) {
    expect((await httpGet(`${url}/health`, tls)).status).toBe(200);
    expect((await httpGet(`${url}/health`, { ...old, ca: tls.ca })).status).toBe(0);
  }
  await untilDoctor(/gateway-tls/, false);
});

(SYSTEMD_ROOT === undefined ? exhaustiveOnly(test) : test)(
  'the commands that doctor prints resolve its findings',
  async () => {
    const advised = (host: Host): AdvisedSite => ({
      conclavectl: async (args) =>
        (await n1.shell(`. /etc/conclave/admin.env; conclavectl ${args} || true`)).stdout,
      shell: (line) => run(host, `. /etc/conclave/admin.env; ${line}`),
    });
    await followClientAdvice(advised(n1));
    await n3.crash();
    await followAdvice(advised(n3), 'member-down');
    await write('advised');
  },
);

test('a dead member is replaced', async () => {
  const before = await admin('member list');
  await withBystanders(site, async () => {
    await n3.crash();
    const [block = ''] = codeBlocks(EMERGENCIES, 'sh', 'Replace a dead member');
    expect(await run(n3, block)).toContain('nothing to do: n3 is a member of the running cluster');
    await n3.crash();
    await run(n3, 'rm -r /var/lib/conclave/data/member/raft');
    expect(await run(n3, block)).toContain('n3 is prepared');
    expect(directories()[2]).toEqual(['member', expect.stringMatching(/^member\.saved-/)]);
    await write('replaced');
  });
  expect(await admin('member list')).not.toBe(before);
  // The leader has not restarted since the CA was rotated.
  if (SYSTEMD_ROOT === undefined) await untilDoctor(/discovery: membership published/);
});

systemdTest(
  'a member that the quorum needs is not replaced, and reports why it waits',
  async () => {
    const before = directories();
    await n2.crash();
    const [block = ''] = codeBlocks(EMERGENCIES, 'sh', 'Replace a dead member');
    const pasted = await n3.shell(block.replace('rejoin', 'rejoin --accept needless'));
    expect(pasted).toMatchObject({ code: 0, stderr: expect.stringContaining('no-quorum') });
    expect(directories()).toEqual(before);

    await Promise.all([n1.crash(), n3.crash()]);
    await run(n3, 'systemctl start --no-block conclave-node');
    const waiting = /waiting for a quorum; not connected to .*n2 https:..10.0.0.2:2380/;
    await until('n3 waits', async () => waiting.test(await statusOf(n3)));
    await Promise.all(hosts.map((host) => run(host, 'systemctl start conclave-node')));
    expect(await statusOf(n3)).toContain('StatusText=serving');
    await expectHealthy();
  },
);

systemdTest('a removed member is not restarted', async () => {
  await until('the removal', () =>
    admin('member remove n3').then(
      () => true,
      () => false,
    ),
  );
  await until('n3 exits', async () => (await statusOf(n3)).includes('ActiveState=inactive'));
  expect((await n3.shell('systemctl start conclave-node')).code).not.toBe(0);
  const status = await statusOf(n3);
  expect(status).toContain('ActiveState=failed');
  expect(status).toContain('NRestarts=0');
  expect(status).toContain('StatusText=the member has been permanently removed');
  await follow(site, EMERGENCIES, 'Replace a dead member');
  await expectHealthy();
});

async function state(): Promise<unknown> {
  return [directories(), await admin('member list')];
}

/** Another leader could append an entry that n1 lacks, so that `recover rejoin` would rightly refuse. */
async function crashFollowersOfN1(): Promise<void> {
  const all = [1, 2, 3].map((n) => `https://10.0.0.${n}:2379`).join();
  await until('n1 leads', () =>
    admin(`move-leader n1 --endpoints ${all}`).then(
      () => true,
      () => false,
    ),
  );
  await Promise.all([n2.crash(), n3.crash()]);
}

test('the cluster continues from one survivor, and a repetition changes nothing', async () => {
  await crashFollowersOfN1();
  await n1.crash();
  const report = await follow(site, EMERGENCIES, 'Compare the remaining copies');
  expect(report).toMatch(/data: term .*newest \(data directory of n1[^]*the backup: term/);
  await follow(site, EMERGENCIES, 'Continue from one survivor');
  await expectHealthy();
  await write('continued');

  const before = await state();
  const [, ...steps] = codeBlocks(EMERGENCIES, 'sh', 'Continue from one survivor');
  for (const step of steps) expect(await repeat(site, step)).toContain('nothing to do');
  expect(await state()).toEqual(before);
});

async function setUpNewHost(): Promise<void> {
  // The hosts have no SSH server, so the test copies the files.
  const [setup = ''] = codeBlocks(EMERGENCIES, 'sh', 'Set up a new host');
  const [ssh = '', files = ''] = /^ssh .* -cP (.*) \| tar -xP/m.exec(setup) ?? [];
  const copy = `tar -cC ${n1.root} ${files.replaceAll('/etc', 'etc')} | tar -xC ${n3.root}`;
  expect(await runProgram('sh', ['-c', copy])).toMatchObject({ code: 0 });
  await run(n3, setup.replace(ssh, ':'));
}

exhaustiveOnly(test)('a new host joins the survivor with a copy of its settings', async () => {
  await crashFollowersOfN1();
  await run(n3, 'rm -r /var/lib/conclave/data /etc/conclave /etc/default/conclave-node');
  const [diagnose = ''] = codeBlocks(EMERGENCIES, 'sh', 'Loss of quorum');
  await until('doctor reports it', async () => (await run(n1, diagnose)).includes('no-quorum'));
  const steps = codeBlocks(EMERGENCIES, 'sh', 'Continue from one survivor');
  const [stop = '', proceed = '', rejoin = ''] = steps;
  await run(n1, stop + proceed);
  await setUpNewHost();
  await run(n2, rejoin);
  await expectHealthy();
});

systemdTest('the commands that doctor prints continue from a running survivor', async () => {
  await crashFollowersOfN1();
  let steps: { type: string; commands: string[] }[] = [];
  await until('doctor offers to continue', async () => {
    const { stdout } = await n1.shell(
      '. /etc/conclave/admin.env; conclavectl doctor -w json || true',
    );
    return (steps = JSON.parse(stdout).recovery?.choices[1]?.steps ?? []).length > 0;
  });
  for (const { type, commands } of steps) {
    for (const line of commands) await run(hosts[Number(line.at(-1)) - 1] as Host, line);
    if (type !== 'start-forced') continue;
    await until('n1 serves', async () => (await statusOf(n1)).includes('StatusText=serving'));
  }
  await expectHealthy();
});

const [STOP = '', RESTORE = '', START = ''] = codeBlocks(EMERGENCIES, 'sh', 'Restore a backup');
const everywhere = (block: string) => Promise.all(hosts.map((host) => run(host, block)));

systemdTest('an interrupted restore is repeated', async () => {
  await everywhere(STOP);
  await Promise.all(
    hosts.map((host) => host.shell('timeout --signal KILL 0.5 conclavectl recover restore')),
  );
  await everywhere(`${RESTORE.trim()} --accept lost-writes`);
  await run(n1, 'systemctl start --no-block conclave-node');
  const waiting = /StatusText=waiting to join the cluster; reason: .*10\.0\.0\.2/;
  await until('n1 waits', async () => waiting.test(await statusOf(n1)));
  await n1.crash();
  await everywhere(START);
  await expectHealthy();
});

test('the continuous backup is restored on empty hosts', async () => {
  await admin('snapshot save saved.backup');
  await write('later');
  await Promise.all(hosts.map((host) => host.crash()));
  await everywhere('rm -r /var/lib/conclave/data');
  await follow(site, EMERGENCIES, 'Restore a backup');
  await expectHealthy();
  expect(await repeat(site, RESTORE)).toContain('nothing to do');
});

test('a backup file is restored once, over running members', async () => {
  const command = 'conclavectl recover restore today.backup';
  expect((await n1.shell(command)).stderr).toContain('cannot open today.backup');
  for (const { root } of hosts)
    fs.writeFileSync(join(root, 'root/today.backup'), read(n1, 'root/saved.backup'), {
      mode: 0o600,
    });
  // With discovery, the previous restore has changed the cluster ID.
  const accept = `--accept live-quorum,${SYSTEMD_ROOT === undefined ? 'other-cluster,' : ''}lost-writes`;
  const refused = await n1.shell(command);
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining(accept) });
  const restore = `${command} ${accept}`;
  await everywhere(restore);
  await everywhere('systemctl restart conclave-node');
  greeting = 'continued';
  await expectHealthy();
  expect(await admin('auth status')).toContain('Authentication Status: true');
  await write('restored');
  const before = await state();
  expect(await run(n1, restore)).toContain('nothing to do: the data of n1 was already restored');
  expect(await state()).toEqual(before);
});

test('a repeated setup replaces no key and no setting', async () => {
  await run(n1, 'echo "# edited" | tee -a /etc/conclave/admin.env /etc/conclave/aws-credentials');
  const names = [
    'backup.key',
    'ca.crt',
    'admin.env',
    'aws-credentials',
    '../default/conclave-node',
  ];
  const files = (): string[] => [
    ...names.flatMap((name) => hosts.map((host) => String(read(host, `etc/conclave/${name}`)))),
    ...['backup.key', 'ca.key'].map((name) => String(read(workstation, `root/pki/${name}`))),
  ];
  const before = files();
  const blocks = SETUP_STEPS.slice(0, 3).flatMap((step) => codeBlocks(SETUP, 'sh', step));
  for (const block of blocks) await repeat(site, block);
  expect(files()).toEqual(before);

  await run(workstation, 'mv pki/backup.key lost.key');
  await repeat(site, blocks[0] ?? '');
  expect((await n1.shell(blocks[1] ?? '')).stdout).toContain('differ');
  await run(workstation, 'mv lost.key pki/backup.key');
  expect(files()).toEqual(before);
  await expectHealthy();
});

async function restartWith(build: MemberBuild): Promise<void> {
  for (const host of hosts) {
    host.install(build);
    await run(host, 'systemctl restart conclave-node');
  }
}

test('withdrawn access stays withdrawn', async () => {
  const certificates = new Map<string, UserTls>();
  const save = (name: string, text: string) =>
    fs.writeFileSync(join(n1.root, 'etc/conclave', name), text);
  for (const [name, password] of Object.entries(PASSWORD_FILES)) save(name, password);
  const deployment: AccessDeployment = {
    declare(file) {
      save('access.yml', JSON.stringify(file));
      return admin('apply /etc/conclave/access.yml --prune');
    },
    conclavectl: (...args) => admin(args.join(' ')),
    async issue(users) {
      await run(workstation, `conclavectl certs renew pki --users ${users.join()}`);
      for (const user of users) certificates.set(user, userTls(site, user));
    },
    async revoke(user) {
      const [revoke = ''] = codeBlocks(SECURITY, 'sh', 'Revoke a certificate');
      await run(workstation, revoke.replace('pki ann', `pki ${user}`));
      const read = () => deployment.get('withdrawal/key', { certificate: user });
      await until('every server rejects it', async () =>
        (await read()).every((text) => /Error/.test(text)),
      );
      // Gateways need the list only for a certificate that the cluster has not revoked.
      await run(workstation, `conclavectl certs renew pki --users ${user}`);
      for (const block of codeBlocks(SECURITY, 'sh', 'Install a revocation list'))
        for (const host of hostsOf(site, block))
          await run(host, block.replace('pki ann', `pki ${user}`));
      await restartWith('node');
      await untilDoctor(/gateway-tls: .* revocation list/);
      for (const host of [n1, n2]) await run(host, 'systemctl restart conclave-gateway');
      await untilDoctor(/gateway-tls/, false);
    },
    get: (key, { certificate, user }) =>
      readKeyAs([...endpoints(), ...gatewayUrls(site)], key, certificates.get(certificate)!, user),
    disturbances: {
      'a reboot': { run: () => n1.reboot() },
      ...((isExhaustive || SYSTEMD_ROOT !== undefined) && {
        'a new host': {
          async run() {
            await n3.crash();
            await run(n3, 'rm -r /var/lib/conclave/data /etc/conclave /etc/default/conclave-node');
            await setUpNewHost();
            await expectHealthy();
          },
        },
      }),
      ...(PREVIOUS_BUILD !== null && {
        'a downgrade': { run: () => restartWith(PREVIOUS_BUILD) },
        'an upgrade': { run: () => restartWith('node') },
      }),
    },
  };
  const roles = { app: { permissions: [{ prefix: 'app/', access: 'readwrite' }] } };
  expect(await testWithdrawal(deployment, { roles, users: { app: { roles: ['app'] } } })).toMatch(
    /^8 withdrawn/,
  );
});

systemdTest('a plaintext cluster with data turns on TLS while a client writes', async () => {
  hasGateways = false;
  const plaintext = `systemctl stop conclave-gateway conclave-node
    rm -r /var/lib/conclave/data /etc/conclave/member.env
    sed -i 's/https:/http:/g; /^ETCD_BACKUP/d' /etc/default/conclave-node`;
  await Promise.all(hosts.map((host) => run(host, plaintext)));
  await Promise.all(hosts.map((host) => run(host, 'systemctl start conclave-node')));
  await run(n1, 'conclavectl put app/greeting plain --endpoints http://10.0.0.1:2379');
  for (const step of SETUP_STEPS.slice(0, 2)) await follow(site, SETUP, step);

  const [both = '', onlyTls = ''] = codeBlocks(SECURITY, 'sh', 'Enable TLS in a running cluster');
  const inTurn = async (block: string): Promise<void> => {
    for (const host of hosts.flatMap((one) => [one, one])) await run(host, block);
  };
  const plainClient = () => newClient({ endpoints: endpoints('http') });
  const tlsClient = () => newClient({ endpoints: endpoints(), tls: userTls(site) });
  await whileWriting('app/plain/', plainClient, () => inTurn(both));
  await whileWriting('app/tls/', tlsClient, () => inTurn(onlyTls));
  await until('all URLs use TLS', async () => !(await admin('member list')).includes('http:'));

  const settings = read(n1, 'etc/default/conclave-node');
  await run(n1, both);
  expect(read(n1, 'etc/default/conclave-node')).toEqual(settings);
  expect(await admin('get app/greeting --print-value-only')).toBe('plain\n');
  expect((await httpGet(site.url('http://10.0.0.1:2379/health'))).status).not.toBe(200);
});
