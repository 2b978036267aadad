/** Installs the external programs that the tests need. Each function returns false if it fails. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';

/** Debian packages, keyed by a program or a path that shows that the package is installed. */
const DEBIAN_PACKAGES = {
  etcd: 'etcd-server',
  etcdctl: 'etcd-client',
  'nats-server': 'nats-server',
  curl: 'curl',
  gcc: 'gcc',
  javac: 'default-jdk-headless',
  openssl: 'openssl',
  xz: 'xz-utils',
  promtool: 'prometheus',
  chromium: 'chromium',
  nginx: 'nginx-light',
  haproxy: 'haproxy',
  patroni: 'patroni',
  '/usr/lib/postgresql': 'postgresql',
  zsh: 'zsh',
  fish: 'fish',
  groff: 'groff-base',
  'systemd-analyze': 'systemd',
  '/usr/share/doc/python3-venv': 'python3-venv',
  '/usr/lib/python3/dist-packages/grpc': 'python3-grpcio',
};

const CONDA_PACKAGES = [
  'kubernetes-server=1.34.3',
  'kubernetes-client=1.34.3',
  'kubernetes-helm=4.2.0',
  'traefik=3.7.1',
  'coredns=1.8.4',
  'seaweedfs=4.18',
];
const CONDA_PREFIX = path.join(os.tmpdir(), 'conclave-e2e-tools');
const GO_PREFIX = path.join(os.tmpdir(), 'conclave-go');
const RELEASE_TEST_PACKAGES = ['busybox-static', 'patroni', 'postgresql', 'qemu-user-static'];
const CONTAINER_PACKAGES = [
  'debian-archive-keyring',
  'iproute2',
  'mmdebstrap',
  'systemd-container',
];
const INSTALL_TIMEOUT_MS = 600_000;

export function installDebianPackages(): boolean {
  const missing = Object.entries(DEBIAN_PACKAGES)
    .filter(([file]) => !(path.isAbsolute(file) ? fs.existsSync(file) : isOnPath(file)))
    .map(([, name]) => name);
  return missing.length === 0 || aptInstall(missing);
}

export function installReleaseTestPackages(): boolean {
  return aptInstall([...RELEASE_TEST_PACKAGES, ...CONTAINER_PACKAGES]);
}

export function installContainerPackages(): boolean {
  return aptInstall(CONTAINER_PACKAGES);
}

export function installFileSystemPackages(): boolean {
  return aptInstall(['e2fsprogs', 'gcc', 'libc6-dev', 'xfsprogs', 'xz-utils']);
}

function aptInstall(packages: readonly string[]): boolean {
  // The installation can still succeed if only some package lists were updated.
  install('apt-get', ['update']);
  return install('apt-get', ['install', '-y', '--no-install-recommends', ...packages]);
}

/** Also appends the programs to the PATH of this process. */
export function installCondaPackages(): boolean {
  process.env['PATH'] += path.delimiter + path.join(CONDA_PREFIX, 'bin');
  return createCondaPrefix(CONDA_PREFIX, CONDA_PACKAGES);
}

export function installGo(): boolean {
  if (isOnPath('go')) return true;
  process.env['PATH'] += path.delimiter + path.join(GO_PREFIX, 'bin');
  return createCondaPrefix(GO_PREFIX, ['go-nocgo=1.26']);
}

/** Does nothing if the prefix already has these `NAME=VERSION` packages. */
export function createCondaPrefix(prefix: string, packages: readonly string[]): boolean {
  const records = path.join(prefix, 'conda-meta');
  const installed = fs.existsSync(records) ? fs.readdirSync(records) : [];
  const isInstalled = (spec: string): boolean =>
    installed.some((record) => record.startsWith(spec.replace('=', '-')));
  return (
    packages.every(isInstalled) ||
    install('micromamba', ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', ...packages])
  );
}

export function isOnPath(program: string): boolean {
  return spawnSync('which', [program]).status === 0;
}

/** Runs one command of an installation, and reports its failure. */
export function install(command: string, args: readonly string[]): boolean {
  const { status, error } = spawnSync(command, args, {
    stdio: ['ignore', 'ignore', 'inherit'],
    // RUNLEVEL=1 keeps Debian packages from starting their services.
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' },
    timeout: INSTALL_TIMEOUT_MS,
  });
  if (status !== 0) {
    console.error(
      `${command} ${args.join(' ')} failed: ${error?.message ?? `exit code ${status}`}`,
    );
  }
  return status === 0;
}
