/** The scenarios that need only the container image. */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { freePorts } from '@conclave/testkit/ports';
import { runApp } from '../../../apps/e2e/src/testing/process.js';
import { reportSkipped } from '../../ci/skipped.js';
import { ROOT } from '../../workspace/files.js';
import type { Deployment, Scenarios } from './deployment.js';
import { Project, docker, until } from './engine.js';

export const IMAGE_SCENARIOS: Scenarios = {
  'code-cache': checkCodeCaches,
  'any-uid': checkAnyUid,
  'files-for-etcd': checkFilesForEtcd,
  'container-settings': checkContainerSettings,
  standalone,
  'three-machines': threeMachines,
};

const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];
/** Larger than the code cache of any built-in Node.js module. */
const CODE_BYTES_MIN = 200_000;
/** Has no entry in the image's /etc/passwd. */
const USER = '23456:34567';
const ADDRESSES = ['127.0.0.11', '127.0.0.12', '127.0.0.13'];

/** Checks that V8 uses the code caches when run as the image's user, which cannot write them. */
async function checkCodeCaches({ image }: Deployment): Promise<void> {
  for (const program of PROGRAMS) {
    const words = ['node', '--profile-deserialization', `/opt/conclave/dist/${program}.js`];
    const output = await docker('run', '--rm', '--read-only', image, ...words, '--version');
    const sizes = output.match(/(?<=Deserializing from )\d+/g)?.map(Number) ?? [];
    assert.ok(Math.max(...sizes) > CODE_BYTES_MIN, `${program} is compiled at each start`);
  }
}

/** Runs the default command with nothing writable except a new volume, and restarts it. */
async function checkAnyUid({ image }: Deployment): Promise<string> {
  const limits = ['--user', USER, '--read-only', '--cap-drop=ALL', '--network=none'];
  const container = await docker('run', '-d', '--init', ...limits, image);
  const succeeds = (expected: string, ...args: string[]) =>
    until(`conclavectl ${args.join(' ')}`, 60, async () => {
      return (await docker('exec', container, 'conclavectl', ...args)) === expected;
    });
  try {
    await succeeds('OK', 'put', 'greeting', 'hello');
    await docker('restart', container);
    await succeeds('hello', 'get', 'greeting', '--print-value-only');
  } finally {
    await docker('rm', '-f', '-v', container);
  }
  return `user ${USER}`;
}

/** The settings of Compose files for etcd's and Bitnami's images. The key must outlast its container. */
async function checkFilesForEtcd({ name, image }: Deployment): Promise<void> {
  const volume = `${name}-etcd`;
  const layouts = [
    { login: [], run: `-v ${volume}:/etcd ${image} /usr/local/bin/etcd --data-dir /etcd` },
    { login: [], run: `-v ${volume}:/var/lib/etcd ${image} etcd` },
    {
      login: ['--user=root:example'],
      run: `-v ${volume}:/bitnami/etcd -e ETCD_ROOT_PASSWORD=example ${image}`,
    },
  ];
  for (const { login, run } of layouts) {
    try {
      for (const [command, expected] of Object.entries({ 'put k v': 'OK', 'get k': 'k\nv' })) {
        await docker('run', '-d', '--init', '--network=none', '--name', volume, ...run.split(' '));
        const etcdctl = (...flags: string[]) =>
          docker('exec', volume, 'etcdctl', ...flags, ...command.split(' '));
        assert.equal(await until(command, 60, () => etcdctl(...login)), expected);
        if (login.length > 0) await assert.rejects(etcdctl(), /user name is empty/);
        await docker('rm', '-f', '-v', volume);
      }
    } finally {
      await docker('rm', '-f', '-v', volume);
      await docker('volume', 'rm', '-f', volume);
    }
  }
}

/** Tests the file that developers paste into their projects. */
async function standalone({ name, image }: Deployment): Promise<void> {
  const [port] = await freePorts(1);
  const project = new Project(`${name}-standalone`, {
    COMPOSE_FILE: 'deploy/compose/standalone.yml',
    CONCLAVE_IMAGE: image,
    CONCLAVE_PORT: `${port}`,
  });
  try {
    await project.up();
    await project.conclavectl('conclave', 'put', 'greeting', 'hello');
    await project.compose('down');
    await project.up();
    await project.wipe('conclave2');
    const value = await project.conclavectl('conclave', 'get', 'greeting', '--print-value-only');
    assert.equal(value, 'hello');
  } finally {
    await project.destroy();
  }
}

/** One member has no quorum, so it is healthy only if the check requests the URL of the override file. */
async function checkContainerSettings({
  project: { name, env },
  folder,
}: Deployment): Promise<void> {
  const override = path.join(folder, 'override.yml');
  const services = {
    node1: {
      environment: { HEALTH_URL: 'http://discovery:2381/health', STACK_MEMORY_FRACTION: '0.00001' },
    },
  };
  fs.writeFileSync(override, JSON.stringify({ services }));
  const project = new Project(`${name}-settings`, {
    ...env,
    COMPOSE_FILE: `docker-compose.yml:${override}`,
    LOG_DRIVER: 'local',
  });
  try {
    await project.compose('up', '-d', 'node1');
    await project.healthy('node1');
    assert.equal(await project.inspect('node1', '{{.HostConfig.LogConfig.Type}}'), 'local');
    assert.match(await project.compose('logs', 'node1'), /store-cache-bytes\W+8388608\b/);
  } finally {
    await project.destroy();
  }
}

/** Tests deploy/three-machines.yml. Each machine is a Compose project with its own loopback address. */
async function threeMachines({ project, folder }: Deployment): Promise<string> {
  if (process.platform !== 'linux') return reportSkipped('three-machines', 'requires Linux');
  // Root must not own the certificates, because that would hide permission errors.
  const owner = process.getuid!() === 0 ? USER : `${process.getuid!()}:${process.getgid!()}`;
  const [uid, gid] = owner.split(':').map(Number) as [number, number];
  const pki = path.join(folder, 'pki');
  const made = await runApp('cli', ['certs', 'init', pki, `--hosts=${ADDRESSES.join()}`]);
  assert.equal(made.code, 0, made.stderr);
  for (const file of ['', ...fs.readdirSync(pki)]) fs.chownSync(path.join(pki, file), uid, gid);
  const [client, peer, metrics] = await freePorts(3);
  const shared = {
    ...project.env,
    COMPOSE_FILE: 'deploy/three-machines.yml',
    MEMBER_USER: owner,
    MEMBERS: ADDRESSES.map((one, at) => `m${at + 1}=https://${one}:${peer}`).join(),
    CERTS_DIR: pki,
    CLIENT_PORT: `${client}`,
    PEER_PORT: `${peer}`,
    METRICS_PORT: `${metrics}`,
  };
  const machines = ADDRESSES.map((MEMBER_ADDRESS, i) => {
    const MEMBER_NAME = `m${i + 1}`;
    return new Project(`${project.name}-${MEMBER_NAME}`, {
      ...shared,
      MEMBER_NAME,
      MEMBER_ADDRESS,
    });
  });
  const conclavectl = (machine: number, ...args: string[]): Promise<string> =>
    machines[machine]!.conclavectl('member', '--command-timeout=30s', ...args);
  try {
    await Promise.all(machines.map((machine) => machine.up()));
    await conclavectl(0, 'put', 'greeting', 'hello');
    const result = await machines[2]!.wipe('member', 'm3');
    const guard = fs.readFileSync(path.join(ROOT, 'deploy/wait-for-quorum.js'), 'utf8');
    await machines[0]!.compose('exec', '-T', 'member', 'node', '-e', guard);
    // Without the first machine, the quorum depends on the replaced member.
    await machines[0]!.compose('stop');
    assert.equal(await conclavectl(2, 'get', 'greeting', '--print-value-only'), 'hello');
    return result;
  } catch (error) {
    for (const machine of machines) console.error(await machine.compose('logs', '--tail=30'));
    throw error;
  } finally {
    for (const machine of machines) await machine.destroy();
  }
}
