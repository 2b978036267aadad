/** Runs the archive in a root file system that contains only glibc 2.34 and a static BusyBox. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { nspawnFlags } from '../../../apps/e2e/src/testing/hosts/container.js';
import { copy, run, temporaryFolder } from '../host.js';
import { installConda } from '../linux/conda.js';
import { type Architecture, GLIBC_VERSION, SYSROOT } from '../linux/pins.js';
import { GLIBC_LIBRARY } from '../linux/symbol-versions.js';
import { NATIVE_PACKAGES } from '../program-files.js';

const MACHINES = { x64: 'x86_64', arm64: 'aarch64' };
/** The space checks the quoting in the commands. */
const HOME = '/opt/my conclave';

const SCRIPT = `
healthy() {
  for attempt in $(seq 240); do
    if wget -qO- "http://127.0.0.1:$1/health" >/dev/null 2>&1; then return; fi
    sleep 0.5
  done
  exit 1
}
cd '${HOME}'
ln -s "$PWD"/bin/* "$PWD"/etcd-bin/* /bin/
runtime/bin/node -p "${NATIVE_PACKAGES.map((name) => `require('${name}');`).join('')}
  process.report.getReport().header.glibcVersionRuntime"
cd /tmp
conclave-node --data-dir data >&2 &
healthy 2379
conclavectl put greeting hello
kill -9 $!
wait
etcd --data-dir data >&2 &
conclave-gateway --endpoints http://127.0.0.1:2380 --listen-client-urls http://127.0.0.1:2390 >&2 &
conclave-discovery --data-dir registry --listen-client-urls http://127.0.0.1:8087 >&2 &
for port in 2379 2390 8087; do healthy $port; done
etcdctl --endpoints 127.0.0.1:2390 get greeting --print-value-only
etcdctl snapshot save backup >&2
etcdutl snapshot restore backup --data-dir restored >&2
etcdutl version | cut -d: -f1
`;

export function testMinimalRoot(archive: string, arch: Architecture): void {
  const root = temporaryFolder();
  for (const name of ['usr', 'bin', 'lib64']) fs.mkdirSync(path.join(root, name));
  fs.symlinkSync('lib64', path.join(root, 'lib'));
  const { prefix } = installConda(arch, [SYSROOT[arch]]);
  const libraries = path.join(prefix, `${MACHINES[arch]}-conda-linux-gnu/sysroot/lib64`);
  for (const name of fs.readdirSync(libraries).filter((one) => GLIBC_LIBRARY.test(one))) {
    copy(path.join(libraries, name), path.join(root, 'lib64', name));
  }
  copy('/bin/busybox', path.join(root, 'bin/busybox'));
  run('chroot', [root, '/bin/busybox', '--install', '-s', '/bin']);
  fs.mkdirSync(root + HOME, { recursive: true });
  run('tar', ['-xzf', archive, '-C', root + HOME, '--strip-components=1']);
  if (arch !== process.arch) emulate(root, MACHINES[arch]);

  const command = ['--as-pid2', '/bin/sh', '-euc', SCRIPT];
  const output = run('systemd-nspawn', [...nspawnFlags(root), ...command]);
  assert.equal(output, `${GLIBC_VERSION}\nOK\nhello\netcdutl version\nAPI version\n`);
}

/** Runs Node.js under qemu-user, without registering the emulator with the host's kernel. */
function emulate(root: string, machine: string): void {
  const node = `${root}${HOME}/runtime/bin/node`;
  copy(`/usr/bin/qemu-${machine}-static`, path.join(root, 'bin/qemu'));
  fs.renameSync(node, `${node}.elf`);
  fs.writeFileSync(node, '#!/bin/sh\nexec qemu "$0.elf" "$@"\n', { mode: 0o755 });
}
