/** `npm run release:test`: tests the Linux files in dist/release. See docs/internals/releasing.md. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { PREVIOUS_RELEASE, RELEASE_0_6 } from '../../../apps/e2e/src/testing/process.js';
import { reportSkipped } from '../../ci/skipped.js';
import { defineCommand, exitAfter, log, selection } from '../../command.js';
import { ROOT } from '../../workspace/files.js';
import { run, temporaryFolder } from '../host.js';
import { archiveName } from '../linux/archive.js';
import { ARCHITECTURES, type Architecture } from '../linux/pins.js';
import { checkSymbolVersions } from '../linux/symbol-versions.js';
import { BootedContainer } from './container.js';
import { testReplacement } from './etcd-replacement.js';
import { testMinimalRoot } from './minimal-root.js';
import { testLifecycle } from './package-lifecycle.js';

const RELEASE = path.join(ROOT, 'dist/release');
/** These run only on the archive's own architecture. */
const NATIVE_TESTS = ['packages', 'patroni'];

const archive = (arch: Architecture): string => `${RELEASE}/${archiveName(arch)}.tar.gz`;

const TESTS: Record<string, (arch: Architecture, previous: string) => unknown> = {
  checksums: () => run('env', ['--chdir', RELEASE, 'sha256sum', '--check', 'SHA256SUMS']),
  symbols: (arch) => checkSymbolVersions(unpack(arch), arch),
  'minimal-root': (arch) => testMinimalRoot(archive(arch), arch),
  packages: testPackages,
  patroni: (arch) =>
    run('npx', ['jest', '--runInBand', 'ecosystem/patroni'], {
      CONCLAVE_E2E: '1',
      E2E_BIN: path.join(unpack(arch), 'bin'),
    }),
};

const command = defineCommand(
  'Tests the Linux archive and packages in dist/release',
  {
    arch: ['', `architectures, among ${ARCHITECTURES.join(', ')} (that of this machine)`],
    only: ['', `tests, among ${Object.keys(TESTS).join(', ')} (all)`],
    previous: ['', 'folder with the packages to upgrade from (built from the previous version)'],
  },
  async (options) => {
    const names = selection('only', options.only, Object.keys(TESTS));
    const architectures = selection('arch', options.arch, ARCHITECTURES, [process.arch]);
    if (process.getuid?.() !== 0) throw new Error('the tests start containers; run them as root');
    for (const arch of architectures as Architecture[]) {
      for (const name of names) {
        const isSkipped = arch !== process.arch && NATIVE_TESTS.includes(name);
        if (!isSkipped) await TESTS[name]!(arch, options.previous);
        const result = isSkipped ? reportSkipped(name, `requires an ${arch} machine`) : 'passed';
        log(`${arch} ${name}: ${result}`);
      }
    }
  },
);
exitAfter(command.run('npm run release:test --', process.argv.slice(2)));

function unpack(arch: Architecture): string {
  const folder = temporaryFolder();
  run('tar', ['-xzf', archive(arch), '-C', folder]);
  return path.join(folder, archiveName(arch));
}

function versionIn(checkout: string): string {
  const manifest = fs.readFileSync(path.join(checkout, 'package.json'), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

/** Returns the folder with the release files. */
function buildPreviousRelease(arch: Architecture): string {
  const checkout = temporaryFolder();
  run('git', ['clone', '--quiet', '--no-checkout', ROOT, checkout]);
  // rpm does not upgrade to an equal version, and the version rises only with the next release.
  for (const release of [PREVIOUS_RELEASE, RELEASE_0_6]) {
    run('git', ['-C', checkout, 'checkout', '--quiet', release]);
    if (versionIn(checkout) !== versionIn(ROOT)) break;
  }
  run('env', ['--chdir', checkout, 'npm', 'run', 'release', '--', '--arch', arch]);
  return path.join(checkout, 'dist/release');
}

async function testPackages(arch: Architecture, previous: string): Promise<void> {
  const root = path.join(temporaryFolder(), 'debian');
  const old = previous === '' ? buildPreviousRelease(arch) : path.resolve(previous);
  run('mmdebstrap', [
    ...['--variant=apt', '--include=systemd,adduser,openssl,rpm'],
    '--customize-hook=chroot "$1" sh -c "mkdir /etcd && cd /etcd && apt-get download etcd-server etcd-client"',
    ...['bookworm', root],
  ]);
  fs.writeFileSync(`${root}/etc/hosts`, '127.0.0.1 localhost\n');
  // mmdebstrap copies the name servers of the host.
  fs.rmSync(`${root}/etc/resolv.conf`, { force: true });
  const mounts = [`--bind-ro=${old}:/old`, `--bind-ro=${RELEASE}:/new`];
  await BootedContainer.use(root, mounts, (container) => {
    testLifecycle(container, 'deb');
    testLifecycle(container, 'rpm');
    testReplacement(container);
  });
}
