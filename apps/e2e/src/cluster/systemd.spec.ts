/** Starts a member from systemd units and config files that were written for etcd. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../testing/ports.js';
import { TestProcess, httpGet, run, startApp, until } from '../testing/process.js';

let folder: string;
let running: TestProcess[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'conclave-unit-'));
});
afterEach(async () => {
  await Promise.all(running.map((started) => started.stop('SIGKILL')));
  running = [];
});

/** Listens on NOTIFY_SOCKET and prints the messages. Node.js has no Unix datagram sockets. */
const MANAGER = `
  use Socket; $| = 1;
  socket(my $s, AF_UNIX, SOCK_DGRAM, 0) or die; bind($s, pack_sockaddr_un($ARGV[0])) or die;
  print "listening\\n"; while (defined recv($s, my $text, 4096, 0)) { print "got $text\\n" }
`;

function started(process: TestProcess): TestProcess {
  running.push(process);
  return process;
}

async function serving(node: TestProcess, url: string): Promise<void> {
  await until(`${url} serves`, async () => {
    if (node.exit !== null) throw new Error(`it ended: ${node.output.slice(-2_000)}`);
    return (await httpGet(`${url}/health`)).status === 200;
  });
}

test('a member reports why it waits, until it serves', async () => {
  const ports = await freePorts(4);
  const url = (i: number): string => `http://127.0.0.1:${ports[i]}`;
  const socket = join(folder, 'notify');
  const manager = started(new TestProcess('perl', ['-e', MANAGER, socket]));
  await until('the manager listens', () => manager.output.includes('listening'));
  const start = (i: number, env: Record<string, string>): TestProcess =>
    started(
      startApp('node', [], {
        ETCD_NAME: `n${i}`,
        ETCD_DATA_DIR: join(folder, `n${i}`),
        ETCD_LISTEN_CLIENT_URLS: url(i + 2),
        ETCD_ADVERTISE_CLIENT_URLS: url(i + 2),
        ETCD_LISTEN_PEER_URLS: url(i),
        ETCD_INITIAL_ADVERTISE_PEER_URLS: url(i),
        ETCD_INITIAL_CLUSTER: `n0=${url(0)},n1=${url(1)}`,
        ...env,
      }),
    );
  const reported = (status: RegExp): Promise<unknown> =>
    until(status.source, () => status.test(manager.output.match(/STATUS=.*/g)?.at(-1) ?? ''));

  const first = start(0, { NOTIFY_SOCKET: socket });
  await reported(/waiting to join the cluster; reason: .*every initial member/);
  const second = start(1, {});
  await reported(/=serving$/);
  for (const member of [first, second]) await member.stop('SIGKILL');
  start(0, { NOTIFY_SOCKET: socket });
  await reported(new RegExp(`waiting for a quorum; not connected to .*${url(1)}$`));
  start(1, {});
  await reported(/=serving$/);
});

test("the variables of etcd's unit file start a member, which notifies systemd once it serves", async () => {
  const [client, peer] = await freePorts(2);
  const socket = join(folder, 'notify');
  const manager = started(new TestProcess('perl', ['-e', MANAGER, socket]));
  await until('the manager listens', () => manager.output.includes('listening'));
  const url = `http://127.0.0.1:${client}`;
  const node = started(
    startApp('node', [], {
      NOTIFY_SOCKET: socket,
      DAEMON_ARGS: '',
      ETCD_NAME: 'host-1',
      ETCD_DATA_DIR: join(folder, 'data'),
      ETCD_LISTEN_CLIENT_URLS: url,
      ETCD_ADVERTISE_CLIENT_URLS: url,
      ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peer}`,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://127.0.0.1:${peer}`,
    }),
  );
  await until('READY=1', () => manager.output.includes('got READY=1\n') || node.exit !== null);
  expect(node.exit).toBeNull();
  expect((await httpGet(`${url}/health`)).status).toBe(200);
});

test("etcd's sample config file starts a member with a separate HTTP port and profiling", async () => {
  const [client, http, peer] = await freePorts(3);
  const file = join(folder, 'etcd.conf.yml');
  const log = join(folder, 'logs', 'member.log');
  writeFileSync(
    file,
    `# This is the configuration file for the etcd server.
name: 'default'
data-dir: ${join(folder, 'data')}
wal-dir:
listen-peer-urls: http://127.0.0.1:${peer}
listen-client-urls: http://127.0.0.1:${client}
listen-client-http-urls: http://127.0.0.1:${http}
max-wals: 5
cors:
initial-advertise-peer-urls: http://127.0.0.1:${peer}
advertise-client-urls: http://127.0.0.1:${client}
discovery:
discovery-fallback: 'proxy'
initial-cluster:
strict-reconfig-check: off
enable-pprof: yes
proxy: 'off'
proxy-failure-wait: 5000
client-transport-security:
  cert-file:
  client-cert-auth: false
log-outputs: [${log}]
enable-log-rotation: true
quota-backend-bytes: 8_589_934_592
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
]
`.replaceAll('\n', '\r\n'),
  );
  const node = started(startApp('node', ['--config-file', file]));
  const url = `http://127.0.0.1:${http}`;
  await serving(node, url);
  expect((await httpGet(`${url}/metrics`)).body).toContain(
    'etcd_server_quota_backend_bytes 8.589934592e+09',
  );
  expect((await httpGet(`${url}/debug/pprof/heap`)).status).toBe(200);
  expect((await httpGet(`http://127.0.0.1:${client}/health`)).status).toBe(0);
  const put = await run('etcdctl', ['--endpoints', `127.0.0.1:${client}`, 'put', 'a', 'b'], {
    env: { ETCDCTL_API: '3' },
  });
  expect(put.stdout).toBe('OK\n');
  expect(node.output).toBe('');
  expect(readFileSync(log, 'utf8')).toContain('--discovery-fallback proxy has no effect');
});
