/**
 * Builds .deb and .rpm packages from the files of an archive, with nFPM.
 *
 * No package owns a data directory, and no script deletes one, or a user. An installation or upgrade
 * starts and restarts nothing, because members must be restarted one at a time.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ROOT, formatJson, listFiles, readJson } from '../../workspace/files.js';
import { run, temporaryFolder } from '../host.js';
import { type Architecture, GLIBC_VERSION, INSTALL_FOLDER, NFPM } from './pins.js';

const FORMATS = ['deb', 'rpm'] as const;
type Format = (typeof FORMATS)[number];

const UNIT_FOLDER = '/usr/lib/systemd/system';
const RELOAD_UNITS = 'if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi';

/** The APT hook does not cover direct use of dpkg. */
const PURGE_WARNING = `if [ -e /var/lib/dpkg/info/etcd-server.postrm ]; then
  echo 'Warning: do not purge the package etcd-server with dpkg. That deletes /var/lib/etcd, including any data of Conclave.' >&2
fi`;

/**
 * Ubuntu 22.04's etcd-server masks its unit when it is removed. The helper removes only a mask that it has
 * created, and not one of the administrator.
 */
const UNMASK_ETCD =
  'if command -v deb-systemd-helper >/dev/null; then deb-systemd-helper unmask etcd.service; fi';

export interface PackageSource {
  /** The top folder of an archive. */
  readonly folder: string;
  readonly arch: Architecture;
  readonly version: string;
  /** The modification time of all files, in seconds since the epoch. */
  readonly timeSeconds: number;
}

interface Package {
  readonly name: string;
  readonly scripts: Readonly<Record<string, readonly string[]>>;
  readonly [nfpmSetting: string]: unknown;
}

export function buildPackages(source: PackageSource, output: string): void {
  const work = temporaryFolder();
  run('go', ['install', NFPM], { GOBIN: work });
  for (const format of FORMATS) {
    for (const one of [mainPackage(source, format), etcdPackage(source, format)]) {
      const scripts = Object.entries(one.scripts).map(([name, lines]) => {
        fs.writeFileSync(path.join(work, name), ['#!/bin/sh', 'set -e', ...lines, ''].join('\n'));
        return [name, path.join(work, name)] as const;
      });
      const config = path.join(work, 'nfpm.json');
      fs.writeFileSync(
        config,
        formatJson({ ...commonSettings(source), ...one, scripts: Object.fromEntries(scripts) }),
      );
      const args = ['package', '--config', config, '--packager', format, '--target', output];
      run(path.join(work, 'nfpm'), args, { SOURCE_DATE_EPOCH: String(source.timeSeconds) });
    }
  }
}

function commonSettings({ arch, version }: PackageSource): object {
  return {
    arch: { x64: 'amd64', arm64: 'arm64' }[arch],
    version,
    release: '1',
    section: 'database',
    maintainer: 'The Conclave authors',
    license: 'Apache-2.0',
    deb: { compression: 'zstd' },
    rpm: { compression: 'zstd', buildhost: 'localhost' },
  };
}

function mainPackage({ folder }: PackageSource, format: Format): Package {
  const units = listFiles(folder, 'systemd').filter((file) => file.endsWith('.service'));
  return {
    name: 'conclave',
    description: readJson<{ description: string }>(ROOT, 'package.json').description,
    depends: {
      deb: [`libc6 (>= ${GLIBC_VERSION})`, 'passwd'],
      rpm: [`glibc >= ${GLIBC_VERSION}`, 'coreutils', 'shadow-utils'],
    }[format],
    contents: [
      { src: folder, dst: INSTALL_FOLDER, type: 'tree' },
      ...commandLinks(folder, 'bin'),
      ...listFiles(folder, 'share').map((file) => ({
        src: `${folder}/${file}`,
        dst: `/usr/${file}`,
      })),
      ...units.map((file) => ({
        src: `${folder}/${file}`,
        dst: `${UNIT_FOLDER}/${path.basename(file)}`,
      })),
      {
        src: `${folder}/systemd/conclave-node.default`,
        dst: '/etc/default/conclave-node',
        type: 'config|noreplace',
      },
    ],
    scripts: {
      postinstall: [createUser('conclave'), RELOAD_UNITS],
      preremove: [
        stopOnRemoval(units.map((file) => path.basename(file))),
        // A program that runs as root writes its code cache there.
        `rm -f ${INSTALL_FOLDER}/dist/*.cache`,
      ],
      postremove: [RELOAD_UNITS],
    },
  };
}

function etcdPackage({ folder, version }: PackageSource, format: Format): Package {
  // A prerelease sorts before its release with a tilde, which nFPM also writes.
  const exact = `${version.replace('-', '~')}-1`;
  const file = (name: string, to: string, mode: number): object => {
    return { src: `${ROOT}/deploy/linux/${name}`, dst: `${to}/${name}`, file_info: { mode } };
  };
  // The setting is not a conffile, because APT would fail if it remained without the script.
  const aptHook = [
    file('refuse-etcd-purge.sh', INSTALL_FOLDER, 0o755),
    file('50conclave-etcd', '/etc/apt/apt.conf.d', 0o644),
  ];
  return {
    name: 'conclave-etcd',
    description: 'The etcd, etcdctl and etcdutl commands and etcd.service, provided by Conclave',
    depends: { deb: [`conclave (= ${exact})`], rpm: [`conclave = ${exact}`, 'grep'] }[format],
    conflicts: { deb: ['etcd', 'etcd-server', 'etcd-client'], rpm: ['etcd'] }[format],
    contents: [
      ...commandLinks(folder, 'etcd-bin'),
      file('etcd.service', UNIT_FOLDER, 0o644),
      file('start-etcd.sh', INSTALL_FOLDER, 0o755),
      ...(format === 'deb' ? aptHook : []),
    ],
    scripts: {
      postinstall: [
        createUser('etcd'),
        '[ -e /var/lib/etcd ] || [ -L /var/lib/etcd ] || install -d -o etcd -m 700 /var/lib/etcd',
        ...(format === 'deb' ? [UNMASK_ETCD] : []),
        RELOAD_UNITS,
        ...(format === 'deb' ? [PURGE_WARNING] : []),
      ],
      preremove: [stopOnRemoval(['etcd.service'])],
      postremove: [RELOAD_UNITS],
    },
  };
}

function commandLinks(folder: string, commands: string): object[] {
  return listFiles(folder, commands).map((file) => ({
    src: `${INSTALL_FOLDER}/${file}`,
    dst: `/usr/bin/${path.basename(file)}`,
    type: 'symlink',
  }));
}

function createUser(name: string): string {
  return `getent group ${name} >/dev/null || groupadd --system ${name}
getent passwd ${name} >/dev/null ||
  useradd --system --gid ${name} --home-dir /var/lib/${name} --shell /usr/sbin/nologin ${name}`;
}

/**
 * The argument is `remove` for dpkg and 0 for rpm. A local unit of the same name keeps running if its
 * program is installed elsewhere, such as etcd in /usr/local/bin.
 */
function stopOnRemoval(units: readonly string[]): string {
  return `if [ "$1" = remove ] || [ "$1" = 0 ]; then
  for unit in ${units.join(' ')}; do
    case $(systemctl show --property ExecStart --value "$unit" 2>/dev/null) in
      *path=conclave-* | *path=/usr/bin/conclave-* | *path=/usr/bin/etcd* | *path=${INSTALL_FOLDER}/*)
        systemctl disable --now "$unit" ;;
    esac
  done
fi`;
}
