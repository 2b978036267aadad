/** `conclavectl doctor` while hosts, the backup store and DNS accept requests but never respond. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, type Socket, createServer } from 'node:net';
import { join } from 'node:path';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { bundle, run } from '../testing/process.js';

/** Without the deadline, doctor takes minutes or never exits. The margin is for a busy machine. */
const LIMIT_MS = 25_000;

const sockets: Socket[] = [];
const silent = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
let cluster: TestCluster;
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  silent.close();
  await cluster?.stop();
});

/** Returns a module that blocks a thread of the pool for each lookup of a name in `.invalid`, as getaddrinfo does. */
function silentResolver(directory: string): string {
  const [pipe, module] = [join(directory, 'never'), join(directory, 'resolver.cjs')];
  execFileSync('mkfifo', [pipe]);
  writeFileSync(
    module,
    `const dns = require('node:dns');
    const { lookup } = dns;
    dns.lookup = (host, ...rest) =>
      host.endsWith('.invalid') ? require('node:fs').open(${JSON.stringify(pipe)}, () => {}) : lookup(host, ...rest);`,
  );
  return module;
}

test('doctor reports the surviving copy and exits, although everything else is silent', async () => {
  cluster = await TestCluster.start({ members: 3, failover: true });
  const [first, second, survivor] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const silentUrl = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const names = [1, 2, 3, 4].map((n) => `http://host${n}.invalid:2379`);
  // This lookup needs a free thread.
  const byName = survivor.clientUrl.replace('127.0.0.1', 'localhost');
  for (const { process } of [first, second]) process.kill('SIGSTOP');
  const { code, stdout } = await run(
    process.execPath,
    [
      bundle('cli'),
      'doctor',
      `--endpoints=${[...names, first.clientUrl, second.clientUrl, byName]}`,
      `--peer-urls=${[silentUrl, first.peerUrl, 'http://peer.invalid:2380']}`,
      '--from=s3://backups/prod',
    ],
    {
      timeoutMs: LIMIT_MS,
      env: {
        NODE_OPTIONS: `--require ${silentResolver(cluster.directory)}`,
        AWS_EC2_METADATA_DISABLED: 'true',
        AWS_ACCESS_KEY_ID: 'test',
        AWS_SECRET_ACCESS_KEY: 'test',
        AWS_ENDPOINT_URL: silentUrl,
      },
    },
  ).finally(() => [first, second].forEach(({ process }) => process.kill('SIGCONT')));
  expect(stdout).toContain('critical no-quorum');
  expect(stdout).toContain(`endpoint ${names[0]} is unreachable`);
  expect(stdout).toMatch(/m3: term \d+, index \d+, newest \(running/);
  expect(stdout).toMatch(/cannot read the backup.* did not respond within/);
  expect(code).toBe(2);
});
