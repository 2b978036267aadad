/** `recover` and `doctor` on a host that has both kubeadm's manifest and the systemd unit. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Copy } from '@conclave/recovery';
import { archiveAt, copyOf } from '../../../../../libs/core/server/recovery/src/testing/copies.js';
import { confirmedCommands } from '../doctor/service-commands.js';
import type { HostFiles } from './installed-member.js';
import { readMemberConfig } from './member-config.js';
import { parseUnit } from './systemd-unit.js';

/** The member in each directory belongs to the cluster with the ID 7. */
function mockIdentity(dataDir: string): object {
  return fs.existsSync(join(dataDir, 'member/identity')) ? { identity: { clusterId: 7n } } : {};
}

let root: string;
beforeEach(() => (root = fs.mkdtempSync(join(tmpdir(), 'conclave-installed-'))));
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(root, { recursive: true });
});

interface Host {
  readonly files?: readonly string[];
  readonly image?: string;
  readonly program?: string;
  readonly podFlags?: readonly string[];
  readonly unitFlags?: readonly string[];
  readonly declared?: string;
}

function install({
  files = [],
  image = 'etcd:3.6.4',
  program = 'conclave-node',
  podFlags = [],
  unitFlags = [],
}: Host): HostFiles {
  for (const file of files.map((one) => join(root, one))) {
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.writeFileSync(file, '');
  }
  const manifest = join(root, 'etcd.yaml');
  const command = ['etcd', '--name=kubeadm', `--data-dir=${root}/pod`, ...podFlags];
  fs.writeFileSync(manifest, JSON.stringify({ spec: { containers: [{ image, command }] } }));
  const argv = [program, '--name=systemd', `--data-dir=${root}/unit`, ...unitFlags].join(' ');
  const shown = `LoadState=loaded\nWorkingDirectory=.\nExecStart={ argv[]=${argv} ; ignore_errors=no }`;
  jest
    .spyOn(require('@conclave/storage'), 'readRemainingFilesSync')
    .mockImplementation((dataDir) => mockIdentity(String(dataDir)));
  jest.spyOn(require('./systemd-unit.js'), 'readUnit').mockReturnValue(parseUnit(shown));
  return { manifest, hasUnit: true, hasUnitRun: fs.existsSync(join(root, 'unit')) };
}

const [POD, UNIT] = ['pod/member/identity', 'unit/member/identity'];
const ETCD = ['pod/member/snap/db', 'pod/member/wal/0000000000000000-0000000000000000.wal'];
const configOf = (host: Host) =>
  readMemberConfig(null, { CONCLAVECTL_DEPLOYMENT: host.declared }, install(host));

test.each<[string, Host]>([
  ['kubeadm', { files: [POD] }],
  ['kubeadm', { files: ['pod/recovery-request'] }],
  ['kubeadm', { image: 'example.org/conclave/etcd:0.5.0' }],
  ['kubeadm', { declared: 'kubeadm' }],
  ['systemd', { files: ETCD }],
  ['systemd', { files: [UNIT] }],
  ['systemd', { files: [UNIT], program: '/opt/start.sh' }],
  ['systemd', { files: [POD], program: '/opt/start.sh', declared: 'systemd' }],
])('recover selects %s on the host %j', (deployment, host) => {
  expect(configOf(host)).toMatchObject({ name: deployment, deployment });
});

test.each<Host>([
  {},
  { files: [POD, UNIT] },
  { files: ETCD, program: '/opt/start.sh' },
  { files: ETCD, image: 'example.org/conclave/etcd:0.5.0' },
])('recover requires a choice on the host %j', (host) =>
  expect(() => configOf(host)).toThrow('set CONCLAVECTL_DEPLOYMENT'),
);

test('an argument of the unit that contains a space is not truncated', () => {
  expect(() => configOf({ files: [UNIT], unitFlags: ['--data-dir=/my data'] })).toThrow(
    'cannot use',
  );
});

const M1 = ['--name=m1', '--initial-advertise-peer-urls=http://m1:2380'];

test.each<[string, string, Host, Copy[]]>([
  ['process', "Kubernetes' etcd and an unused unit", { files: ETCD }, [copyOf(1, 9)]],
  ['process', 'an etcd with the same name', { podFlags: ['--name=m1'] }, [copyOf(1, 9)]],
  ['process', 'a member of another cluster', { files: [POD] }, [copyOf(1, 9, { clusterId: 8n })]],
  ['process', 'an unknown cluster', {}, []],
  ['process', 'two members', { files: [POD, UNIT] }, [copyOf(1, 9)]],
  ['kubeadm', 'the data of the pod', { files: [POD] }, [copyOf(1, 9)]],
  ['kubeadm', 'a pod without data', { podFlags: M1 }, [copyOf(2, 9)]],
  ['kubeadm', 'the variable', { declared: 'kubeadm' }, []],
  ['systemd', 'the data of the unit', { files: [...ETCD, UNIT] }, [copyOf(1, 9)]],
  ['systemd', 'a unit without data', { unitFlags: M1 }, [copyOf(2, 9)]],
  ['systemd', "the unit's backup", { unitFlags: ['--backup-url=s3://b/p'] }, [archiveAt(9)]],
  [
    'systemd',
    "the unit's directory",
    { files: ['unit/x'] },
    [copyOf(1, 9, { dataDir: '/var/lib/conclave/data' })],
  ],
])('doctor prints the commands of %s, given %s', async (expected, _name, host, copies) => {
  const environment = { CONCLAVECTL_DEPLOYMENT: host.declared };
  expect((await confirmedCommands(environment, { copies }, [], install(host))).type).toBe(expected);
});
