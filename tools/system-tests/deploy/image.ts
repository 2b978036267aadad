/** The scenarios that need only the container image. */
import * as assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { freePorts } from '@conclave/testkit/ports';
import type { Deployment, Scenarios } from './deployment.js';
import { Project, docker, until } from './engine.js';

export const IMAGE_SCENARIOS: Scenarios = {
  'code-cache': checkCodeCaches,
  'any-uid': checkAnyUid,
  'files-for-etcd': checkFilesForEtcd,
  'container-settings': checkContainerSettings,
  standalone,
};

const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];
/** Larger than the code cache of any built-in Node.js module. */
const CODE_BYTES_MIN = 200_000;
/** Has no entry in the image's /etc/passwd. */
const USER = '23456:34567';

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
