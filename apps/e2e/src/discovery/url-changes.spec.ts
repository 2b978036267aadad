/** One cluster and one token, while the discovery URL, the peer URLs and the size change. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { markAsNew } from '../testing/cluster/continuous-backup.js';
import { PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { conclavectl } from '../testing/cluster/membership.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import {
  PREVIOUS_RELEASE,
  bundleRelease,
  healthy,
  httpGet,
  startApp,
  until,
} from '../testing/process.js';
import { type Certificate, TestCa } from '../testing/tls/certificates.js';

const WAIT_MS = 60_000;
const TOKEN = 'my-cluster';

let environment: DiscoveryEnvironment;
let port: number;
let ca: TestCa;
let certificate: Certificate;

beforeEach(async () => {
  environment = new DiscoveryEnvironment();
  [port = 0] = await freePorts(1);
  ca = await TestCa.make(environment.directory, 'ca');
  certificate = await ca.sign('all');
});

afterEach(() => environment.stop());

async function cli({ clientUrl }: JoiningMember, ...args: string[]): Promise<string> {
  const result = await conclavectl(clientUrl, args, WAIT_MS);
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

/** Returns `NAME ID` for each member, and then the cluster's ID. */
async function idsOf(member: JoiningMember): Promise<string[]> {
  const json = await cli(member, 'member', 'list', '-w', 'json');
  const members = [...json.matchAll(/"ID":(\d+),"name":"(\w+)"/g)].map((m) => `${m[2]} ${m[1]}`);
  return [...members.sort(), /"cluster_id":(\d+)/.exec(json)?.[1] ?? ''];
}

const getSecure = (path: string) =>
  httpGet(`https://127.0.0.1:${port}${path}`, { ca: readFileSync(ca.cert) });

function waitUntilPublished(members: readonly JoiningMember[]): Promise<void> {
  const expected = members.map(({ peerUrl }) => peerUrl).sort();
  const isPublished = async (): Promise<boolean> => {
    const { current } = JSON.parse((await getSecure(`/v1/clusters/${TOKEN}`)).body) as {
      current: { members: { peerURLs: string[] }[] };
    };
    return (
      current.members
        .flatMap(({ peerURLs }) => peerURLs)
        .sort()
        .join() === expected.join()
    );
  };
  return until('the membership is published', isPublished, WAIT_MS);
}

async function startSecureService(): Promise<void> {
  const service = startApp('discovery', [
    `--listen-client-urls=https://127.0.0.1:${port}`,
    `--data-dir=${join(environment.directory, 'discovery')}`,
    `--cert-file=${certificate.cert}`,
    `--key-file=${certificate.key}`,
  ]);
  environment.keep(service);
  await logged({ process: service }, 'ready to serve client requests');
}

/** Starts a member with TLS on the same ports. */
function startSecure(member: JoiningMember): JoiningMember {
  const secure = { ...member, peerUrl: member.peerUrl.replace('http:', 'https:') };
  const flags = [
    '--auto-join',
    `--discovery=https://127.0.0.1:${port}/${TOKEN}`,
    '--grow-to=5',
    `--peer-cert-file=${certificate.cert}`,
    `--peer-key-file=${certificate.key}`,
    `--peer-trusted-ca-file=${ca.cert}`,
  ];
  environment.restartMember('conclave', secure, flags, { NODE_EXTRA_CA_CERTS: ca.cert });
  return secure;
}

async function wipe(member: JoiningMember): Promise<void> {
  await member.process.stop('SIGKILL');
  rmSync(join(environment.directory, member.name), { recursive: true });
}

test('members that spell the URL differently bootstrap one cluster, and restore one', async () => {
  await environment.startDiscovery(port, ['--initial-tokens', `${TOKEN}=2`]);
  const store = `file://${join(environment.directory, 'backup')}`;
  const spellings = [
    `http://127.0.0.1:${port}/${TOKEN}`,
    `HTTP://LOCALHOST:${port}/${TOKEN}/`,
    `http://localhost:${port}/v2/keys/_etcd/registry/${TOKEN}`,
  ];
  const members = await Promise.all(['a', 'b', 'c'].map((name) => environment.reserve(name)));
  const [a, b, c] = members as [JoiningMember, JoiningMember, JoiningMember];
  const start = (member: JoiningMember): void => {
    const url = spellings[members.indexOf(member)] ?? '';
    const flags = [
      '--auto-join',
      '--grow-to=3',
      '--discovery',
      url,
      '--backup-url',
      store,
      '--restore-from',
      store,
    ];
    environment.restartMember('conclave', member, flags);
  };
  await markAsNew(store);
  [a, b].forEach(start);
  await healthy([a, b]);
  start(c);
  await logged(c, PROMOTED);
  await cli(a, 'put', 'key', 'value');
  await until(
    'the write is backed up',
    async () => {
      const pages = await Promise.all(
        members.map(({ clientUrl }) => httpGet(`${clientUrl}/metrics`)),
      );
      return pages.some(({ body }) => /^conclave_archive_revision 2$/m.test(body));
    },
    WAIT_MS,
  );
  await Promise.all(members.map(wipe));
  members.forEach(start);
  await healthy(members);
  expect(await cli(c, 'get', 'key')).toBe('key\nvalue\n');
});

exhaustiveOnly(test)(
  'a cluster of the previous release turns on TLS, repairs a member, grows and shrinks',
  async () => {
    await bundleRelease(PREVIOUS_RELEASE);
    const service = await environment.startDiscovery(port, ['--initial-tokens', `${TOKEN}=3`]);
    const flags = ['--auto-join', '--discovery', `http://127.0.0.1:${port}/${TOKEN}`];
    const old = `node-${PREVIOUS_RELEASE}` as const;
    // The releases must also agree on the IDs.
    const plain = await Promise.all([
      environment.startMember(old, 'n1', flags),
      environment.startMember(old, 'n2', flags),
      environment.startMember('conclave', 'n3', flags),
    ]);
    await healthy(plain);
    const ids = await idsOf(plain[0]);
    expect(ids).toHaveLength(4);

    await service.stop('SIGTERM');
    await startSecureService();
    expect((await getSecure('/new')).body).toMatch(`https://127.0.0.1:${port}/`);
    // The members' open connections outlast the change of their URLs.
    for (const { name, peerUrl } of plain) {
      await cli(
        plain[0],
        'member',
        'update',
        name,
        '--peer-urls',
        peerUrl.replace('http:', 'https:'),
      );
    }
    await healthy(plain);
    await Promise.all(plain.map((member) => member.process.stop('SIGKILL')));
    const [n1, n2, n3] = plain.map(startSecure) as [JoiningMember, JoiningMember, JoiningMember];
    await healthy([n1, n2, n3]);
    await waitUntilPublished([n1, n2, n3]);
    expect(await idsOf(n1)).toEqual(ids);

    await wipe(n3);
    const repaired = startSecure(n3);
    await logged(repaired, PROMOTED);
    const added = await Promise.all(['n4', 'n5'].map((name) => environment.reserve(name)));
    const grown = added.map(startSecure);
    for (const member of grown) await logged(member, PROMOTED);
    await waitUntilPublished([n1, n2, repaired, ...grown]);
    await cli(n1, 'member', 'remove', '--ignore-missing', 'n4', 'n5');
    await waitUntilPublished([n1, n2, repaired]);
    expect(await idsOf(n1)).toEqual(ids.with(2, expect.stringMatching(/^n3 /) as string));
  },
);
