import { execFileSync } from 'node:child_process';
import { migrateCommand } from './etcd-data.js';

const FLAGS = {
  dataDir: '/var/lib/etcd',
  walDir: null,
  name: 'default',
  initialCluster: [{ name: 'default', peerURLs: ['http://localhost:2380'] }],
  initialClusterToken: 'etcd-cluster',
  advertisePeerURLs: ['http://localhost:2380'],
};

test('the suggested migrate command repeats the flags of this member', () => {
  expect(migrateCommand(FLAGS)).toBe(
    'conclavectl migrate --from-data-dir /var/lib/etcd --data-dir /var/lib/etcd.conclave',
  );
  const [one, two] = ['http://10.0.0.1:2380', 'http://10.0.0.2:2380'];
  const initialCluster = [
    { name: 'n1', peerURLs: [one] },
    { name: 'n2', peerURLs: [two] },
  ];
  const more = { walDir: '/wal', initialClusterToken: 't', advertisePeerURLs: [one] };
  expect(migrateCommand({ ...FLAGS, ...more, name: 'n1', initialCluster })).toBe(
    'conclavectl migrate --from-data-dir /var/lib/etcd --wal-dir /wal --data-dir /var/lib/etcd.conclave ' +
      `--name n1 --initial-cluster n1=${one},n2=${two} --initial-cluster-token t ` +
      `--initial-advertise-peer-urls ${one}`,
  );
});

test('the suggested command is quoted for a shell', () => {
  const name = `it's $HOME; *`;
  const command = migrateCommand({ ...FLAGS, name });
  const words = execFileSync('sh', ['-c', command.replace('conclavectl', `printf '%s\\n'`)], {
    encoding: 'utf8',
  }).split('\n');
  expect(words[words.indexOf('--name') + 1]).toBe(name);
});
