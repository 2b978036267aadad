/**
 * Creates the condition of a finding, does what `conclavectl doctor` prints, and checks that the finding
 * disappears while fencing tokens keep rising. Every other finding is listed with the reason.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { CODES } from '@conclave/diagnostics';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import {
  AlarmAction,
  AlarmType,
  ImportService,
  ImportStep,
  MaintenanceService,
} from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { startCorruptedCluster } from '../testing/cluster/corrupted-cluster.js';
import { Operator } from '../testing/cluster/operator.js';
import { healthy, until } from '../testing/process.js';
import {
  type AdvisedSite,
  followAdvice,
  followClientAdvice,
  nextToken,
  resolveFinding,
} from '../testing/recovery/follow-advice.js';

type Code = (typeof CODES)[number];

const NOT_EXECUTED: Readonly<Record<string, string>> = {
  'recovery-procedures.spec.ts executes the plan': 'no-quorum forked member-down',
  'changed-addresses.spec.ts follows both remedies': 'address-changed',
  'the advice is to inspect or repair a host, a network or a client':
    'no-answer no-leader no-reads no-writes disk-stalled status-error cut-off not-from-here silent-endpoint check-failed leader-changes behind standby many-leases many-watches slow-watches client-memory overloaded slow-disk slow-cpu slow-member few-files hash-skipped backup-behind backup-not-shared discovery-failing gateways-gone gateway-forked',
  'the advice is a change of settings or files, without a command':
    'tls-changed gateway-tls gateway-unproven setting-ignored accepts-plaintext versions-differ backup-key backup-failing backup-partial discovery-unpublished standby-missing token-conflict',
  'the finding records a past event, and the command only inspects it':
    'backup-gap backup-objects-lost backup-verification-failed backup-unverified prefix-rate-limited',
  'the condition takes a day, a wrong system clock or several hosts':
    'backup-old clocks-apart localhost-urls mixed-tls',
  'the condition needs a previous release with a lower feature number': 'upgrade-pending',
  'the condition needs the memory limit of a container': 'memory-near',
  'it needs Compose, or the command-line client of NATS':
    'hosts-differ host-service-failing gateways-missing default-feed-token feed-storage feed-state-too-large',
  'the tests of its feature run the same command, but do not read it from doctor':
    'feed-interrupted feed-stopped backup-forked certificate-ends migrated',
};

const MIB = 1024 * 1024;
const executed: Code[] = [];
let cluster: TestCluster;
let operator: Operator;
let client: RawClient;
let m1: MemberSlot;
let token: number;

const site: AdvisedSite = {
  conclavectl: async (args) => (await operator.shell(`conclavectl ${args}`)).stdout,
  async shell(line) {
    for (const command of line.split(' && ')) await operator.follow([command]);
  },
};

function use(started: TestCluster): void {
  cluster = started;
  m1 = cluster.members[0] as MemberSlot;
  operator = new Operator(cluster);
  operator.env['CONCLAVECTL_ENDPOINTS'] = m1.clientUrl;
  client = new RawClient(m1.clientUrl);
  token = 0;
}

async function start(members: number, ...flags: string[]): Promise<void> {
  use(await TestCluster.start({ members, flags }));
  token = await nextToken(site);
}

async function restart(...flags: string[]): Promise<void> {
  await m1.process.stop();
  cluster.startMember(m1, flags);
  await healthy(m1);
}

function scenario(codes: Code[], run: () => Promise<void>, define = exhaustiveOnly(test)): void {
  executed.push(...codes);
  define(
    `the advice resolves ${codes.join(', ')}`,
    async () => {
      try {
        await run();
        expect(await nextToken(site)).toBeGreaterThan(token);
      } finally {
        client.close();
        await cluster.stop();
      }
    },
    240_000,
  );
}

/** Overwrites a key until the database has this size, or rejects the write. */
async function fill(bytes: number): Promise<void> {
  const put = { key: encodeUtf8('big/key'), value: new Uint8Array(MIB / 16) };
  while ((await client.status()).dbSizeInUse < bytes && (await client.put(put).catch(() => null)));
}

scenario(
  [
    'no-backup',
    'prefix-full',
    'not-started',
    'prefix-near',
    'quota-near',
    'no-space',
    'prefix-history',
    'space-reserved',
  ],
  async () => {
    await start(1, `--quota-backend-bytes=${4 * MIB}`);
    await followAdvice(site, 'no-backup', { FILE: 'today.backup' });
    await followClientAdvice(site);
    await site.shell('conclavectl quota set few/ --keys 5');
    for (const n of [1, 2, 3, 4]) await client.put({ key: encodeUtf8(`few/${n}`) });
    await followAdvice(site, 'prefix-near', { N: '50' });
    await fill(3.4 * MIB);
    await followAdvice(site, 'quota-near');
    await fill(Infinity);
    await followAdvice(site, 'no-space');
    await site.shell('conclavectl quota set big/ --priority low');
    await fill(2 * MIB);
    await followAdvice(site, 'prefix-history');
    await fill(Infinity);
    await followAdvice(site, 'space-reserved');
  },
  test,
);

scenario(
  ['not-joined', 'learner'],
  async () => {
    await start(2);
    const m2 = cluster.members[1] as MemberSlot;
    await site.shell('conclavectl snapshot save today.backup');
    token = await nextToken(site);
    await Promise.all([m1.process.stop(), m2.process.stop()]);
    m1.flags = [`--initial-cluster=m1=${m1.peerUrl}`];
    const restore = (risks: string) =>
      site.shell(
        `conclavectl recover restore today.backup --accept ${risks} -- USUAL-FLAGS  # on m1`,
      );
    await expect(restore('lost-writes')).rejects.toThrow('refusing (other-members)');
    await restore('lost-writes,other-members');
    await restart();
    m1.flags = [];
    await restart();
    cluster.startMember(m2);
    await resolveFinding(
      site,
      'not-joined',
      async ({ commands: [rejoin = '', begin = ''] = [] }) => {
        const [override = ''] =
          /--accept \S+/.exec(await site.shell(rejoin).then(String, String)) ?? [];
        await operator.follow([rejoin.replace(' -- ', ` ${override} -- `), begin]);
        let add: string | undefined;
        await until('doctor shows the reason', async () => {
          add = /m2 is running, but is waiting[^]*run `(.*?)`/.exec(
            await site.conclavectl('doctor'),
          )?.[1];
          return add !== undefined;
        });
        await operator.must(`${add} --learner`);
      },
    );
    await until('m2 has caught up', async () =>
      (await site.conclavectl('doctor')).includes('and has caught up'),
    );
    await followAdvice(site, 'learner');
  },
  test,
);

scenario(['one-member', 'even-members'], async () => {
  await start(1);
  for (const [name, code] of [
    ['m2', 'one-member'],
    ['m3', 'even-members'],
  ] as const) {
    const { peerUrl } = await cluster.newMember(name);
    await resolveFinding(site, code, ({ cureCommands: [add = ''] }) =>
      operator.follow([
        add.replace('NAME', name).replace('http://ADDRESS:2380', peerUrl),
        `conclave-node USUAL-FLAGS --initial-cluster-state existing  # on ${name}`,
      ]),
    );
  }
});

scenario(['dead-url', 'no-compaction', 'peer-url-mismatch', 'open-to-all'], async () => {
  await start(1, '--bcrypt-cost=4');
  const { peerUrl, clientUrl } = await cluster.reserve('elsewhere');
  await restart(`--advertise-client-urls=${clientUrl}`);
  await resolveFinding(site, 'dead-url', ({ cure }) =>
    restart(`${/--\S+/.exec(cure)?.[0]}=${m1.clientUrl}`),
  );
  await resolveFinding(site, 'no-compaction', ({ cure }) =>
    restart(...(/--\S+ \S+/.exec(cure)?.[0].split(' ') ?? [])),
  );
  const moved = [`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  // This URL reaches the loopback listener, but does not count as local.
  await restart(
    ...moved,
    `--advertise-client-urls=${m1.clientUrl.replace('127.0.0.1', '[::ffff:7f00:1]')}`,
  );
  await followAdvice(site, 'peer-url-mismatch');
  await resolveFinding(site, 'open-to-all', async ({ cureCommands: [line = ''] }) => {
    await site.shell(line.replace('add root', 'add root:secret'));
    operator.env['CONCLAVECTL_USER'] = 'root:secret';
  });
});

scenario(['restore-skipped'], async () => {
  await start(1);
  const url = `file://${cluster.directory}/backup`;
  mkdirSync(join(cluster.directory, 'backup'));
  m1.flags = [`--backup-url=${url}`, `--restore-from=${url}`, `--restore-to-revision=${token}`];
  await restart();
  await until(
    'a backup',
    async () => (await operator.shell(`conclavectl backup verify --from ${url}`)).code === 0,
  );
  await site.shell('conclavectl put mistake v');
  await resolveFinding(site, 'restore-skipped', async ({ cureCommands }) => {
    await m1.process.stop();
    await site.shell(
      `${cureCommands.at(-1)}`.replace('MEMBER', 'm1').replace('REVISION', String(token)),
    );
    await restart();
  });
  expect(await site.conclavectl('get mistake')).toBe('');
});

scenario(['migrating'], async () => {
  use(await TestCluster.start({ members: 1 }));
  const begin = () => client.call(ImportService.step, { step: ImportStep.BEGIN, id: 'test' });
  await until('the copy has begun', () => begin().then(Boolean, () => false));
  await followAdvice(site, 'migrating', { TARGET: m1.clientUrl }, -1);
});

scenario(['hash-differs', 'corrupt'], async () => {
  const [started, damaged, writer] = await startCorruptedCluster(['--auto-join']);
  writer.close();
  use(started);
  cluster.startMember(damaged);
  await resolveFinding(site, 'hash-differs', async ({ commands = [] }) => {
    await operator.follow(commands);
    await cluster.ready();
  });
  await client.call(MaintenanceService.alarm, {
    action: AlarmAction.ACTIVATE,
    alarm: AlarmType.CORRUPT,
    memberID: 1n,
  });
  await followAdvice(site, 'corrupt');
});

test('every finding is executed, or listed with a reason', () => {
  const listed = Object.values(NOT_EXECUTED).flatMap((codes) => codes.split(' '));
  expect([...executed, ...listed].sort()).toEqual(CODES.toSorted());
});
