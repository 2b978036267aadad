/**
 * The hosts of the production guide as containers that run systemd and SSH, at the guide's addresses. The
 * test process must have a network namespace of its own, in which it is the bridge and the S3 server.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPO_ROOT } from '../paths.js';
import { run, until } from '../process.js';
import { S3Server } from '../s3-server.js';
import { Container } from './container.js';
import { type Host, type Site, forHost } from './site.js';

const BRIDGE_ADDRESS = '10.0.0.254';
const SCRIPT_TIMEOUT_MS = 120_000;
const PROLOGUE = `cd /root; trap '[ $? = 0 ] || journalctl -u conclave-node -n 15 -o cat' EXIT`;
const FLAGS = [
  '--network-bridge=site',
  `--bind-ro=${process.execPath}:/opt/node`,
  `--bind-ro=${REPO_ROOT}/dist:/opt/conclave/dist`,
  `--bind-ro=${REPO_ROOT}/node_modules:/opt/conclave/node_modules`,
];

/** Builds a package with the released units and sample settings, whose commands run the bundles in dist/. */
const PREPARE_ROOT = String.raw`
  mkdir -p package/{DEBIAN,usr/bin,usr/lib/systemd/system,etc/default} base/root/.ssh
  cp "$REPO"/deploy/systemd/*.service package/usr/lib/systemd/system
  cp "$REPO"/deploy/systemd/conclave-node.default package/etc/default/conclave-node
  for name in conclavectl conclave-{node,gateway,discovery}; do
    printf '#!/bin/sh\nexec /opt/node /opt/conclave/dist/%s.js "$@"\n' $name > package/usr/bin/$name
  done
  version=$(node -p 'require(process.env.REPO + "/package.json").version')-1
  printf '%s\n' 'Package: conclave' "Version: $version" 'Architecture: all' > package/DEBIAN/control
  printf '%s\n' '#!/bin/sh' 'useradd --system conclave' 'systemctl daemon-reload' > package/DEBIAN/postinst
  chmod -R 755 package/{DEBIAN,usr/bin}
  dpkg-deb --build package base/root/conclave_"$version"_amd64.deb
  chroot base ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp base/root/.ssh/{id_ed25519.pub,authorized_keys}
  echo "10.0.0.* $(cat base/etc/ssh/ssh_host_ed25519_key.pub)" > base/root/.ssh/known_hosts
  echo 127.0.0.1 localhost > base/etc/hosts
  rm -f base/etc/resolv.conf`;

function sh(script: string, cwd?: string): string {
  const env = { ...process.env, REPO: REPO_ROOT };
  return execFileSync('bash', ['--norc', '-ec', script], {
    cwd,
    env,
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

/** `template` is a Debian root file system with systemd, OpenSSL and SSH. */
export async function containerSite(template: string): Promise<Site> {
  if (sh('ip -oneline address') !== '') {
    throw new Error('this test creates network interfaces; run it with `unshare --net`');
  }
  sh(
    `ip link set lo up; ip link add site up type bridge; ip address add ${BRIDGE_ADDRESS}/24 dev site`,
  );
  const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-site-'));
  const cleanups: (() => unknown)[] = [() => fs.rmSync(directory, { recursive: true })];
  const stop = async (): Promise<void> => {
    for (const cleanup of cleanups.toReversed()) await cleanup();
  };
  try {
    sh(`cp -a '${template}' base; ${PREPARE_ROOT}`, directory);
    const s3 = await S3Server.start();
    const forwarder = createServer((client) => {
      const server = connect(Number(new URL(s3.env['AWS_ENDPOINT_URL'] ?? '').port), '127.0.0.1');
      // A container that has stopped never closes its connections.
      for (const socket of [client, server]) socket.unref().on('error', () => client.destroy());
      client.pipe(server).pipe(client);
    });
    cleanups.push(
      () => s3.stop(),
      () => forwarder.close(),
    );
    await once(forwarder.listen(0, BRIDGE_ADDRESS), 'listening');
    const endpoint = `http://${BRIDGE_ADDRESS}:${(forwarder.address() as AddressInfo).port}`;
    const running = new Map<number, Container>();
    const boot = async (number: number): Promise<Host> => {
      const root = join(directory, `host${number}`);
      sh(`cp -a base ${root}`, directory);
      const start = async (): Promise<Container> => {
        const container = await Container.boot(root, FLAGS);
        running.set(number, container);
        const ip = `nsenter --target=${container.initPid} --net ip`;
        sh(`${ip} address add 10.0.0.${number}/24 dev host0; ${ip} link set host0 up`);
        return container;
      };
      cleanups.push(() => running.get(number)?.stop());
      return hostOf(start, root, (script) => withS3(forHost(script, number), s3, endpoint));
    };
    const hosts = [await boot(1), await boot(2), await boot(3)] as const;
    const workstation = await boot(9);
    await workstation.shell('dpkg --install conclave_*.deb');
    return { hosts, workstation, url: (documented) => documented, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Makes the edits that the guide requires for another S3 server than AWS. */
function withS3(script: string, { env }: S3Server, endpoint: string): string {
  const settings = ['$&', `AWS_ENDPOINT_URL=${endpoint}`, 'AWS_EC2_METADATA_DISABLED=true'];
  return script
    .replace('ACCESS-KEY', env['AWS_ACCESS_KEY_ID'] ?? '')
    .replace('SECRET-KEY', env['AWS_SECRET_ACCESS_KEY'] ?? '')
    .replace(/^AWS_REGION=.*/m, settings.join('\n'))
    .replace(/ AWS_REGION=.*/, settings.join(' '));
}

async function hostOf(
  start: () => Promise<Container>,
  root: string,
  edit: (script: string) => string,
): Promise<Host> {
  let container = await start();
  const shell: Host['shell'] = (script) => {
    const bash = [
      'AWS_EC2_METADATA_DISABLED=true',
      'bash',
      '--norc',
      '-c',
      `${PROLOGUE}\n${edit(script)}`,
    ];
    return run('nsenter', container.enter(bash), { input: 'y\n', timeoutMs: SCRIPT_TIMEOUT_MS });
  };
  const crash = async (): Promise<void> => {
    await shell('systemctl kill --signal KILL conclave-node; systemctl stop conclave-node');
  };
  const reboot = async (): Promise<void> => {
    await container.stop();
    container = await start();
    const isActive = async () => (await shell('systemctl is-active conclave-node')).code === 0;
    await until('the member has started by itself', isActive, SCRIPT_TIMEOUT_MS);
  };
  const install: Host['install'] = (build) => {
    const file = join(root, 'usr/bin/conclave-node');
    fs.writeFileSync(
      file,
      fs.readFileSync(file, 'utf8').replace(/conclave-node\S*/, `conclave-${build}.js`),
    );
  };
  return { root, shell, crash, reboot, install };
}
