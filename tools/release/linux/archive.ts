/** Builds the self-contained Linux archive and packages of one architecture from the bundles in dist. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { linkedLibraries } from '../../build/linked-libraries.js';
import { log } from '../../command.js';
import { ROOT, readJson } from '../../workspace/files.js';
import { copy, run, temporaryFolder } from '../host.js';
import { NODE_START_OPTION } from '../node-options.js';
import { PROGRAMS, copyProgramFiles } from '../program-files.js';
import { buildPackages } from './packages.js';
import { type Architecture, GLIBC_VERSION } from './pins.js';
import { addRuntime } from './runtime.js';
import { billOfMaterials, npmComponent } from './sbom.js';
import { checkSymbolVersions } from './symbol-versions.js';

/** The optional commands in etcd-bin/, and the programs that implement them. */
const ETCD_COMMANDS = { etcd: 'conclave-node', etcdctl: 'conclavectl', etcdutl: 'conclavectl' };

const CONCLAVE = npmComponent(ROOT);

/** The name of the archive without its extension, and of its top folder. */
export function archiveName(arch: Architecture): string {
  return `conclave-${CONCLAVE.version}-linux-${arch}`;
}

export async function buildLinuxFiles(arch: Architecture, output: string): Promise<void> {
  const name = archiveName(arch);
  const folder = path.join(temporaryFolder(), name);
  await collectFiles(folder, arch);
  const binaries = checkSymbolVersions(folder, arch);
  log(`${name}: ${binaries} binaries need only glibc ${GLIBC_VERSION}`);
  copy(path.join(folder, 'sbom.cdx.json'), path.join(output, `${name}.cdx.json`));
  const timeSeconds = Number(run('git', ['log', '-1', '--format=%ct']));
  run('chmod', ['-R', 'u=rwX,go=rX', folder]);
  run('tar', [
    ...['--create', '--use-compress-program=gzip -n', '--file', `${output}/${name}.tar.gz`],
    ...['--sort=name', `--mtime=@${timeSeconds}`, '--owner=0', '--group=0', '--numeric-owner'],
    ...['--directory', path.dirname(folder), name],
  ]);
  buildPackages({ folder, arch, version: CONCLAVE.version, timeSeconds }, output);
}

async function collectFiles(folder: string, arch: Architecture): Promise<void> {
  const nativePackages = copyProgramFiles(folder, arch);
  // Otherwise, a package.json above the installation could turn the bundles into ES modules.
  fs.writeFileSync(path.join(folder, 'package.json'), '{ "type": "commonjs" }\n');
  copy(path.join(ROOT, 'dist/share'), path.join(folder, 'share'));
  copy(path.join(ROOT, 'deploy/systemd'), path.join(folder, 'systemd'));
  for (const name of PROGRAMS) writeCommand(folder, `bin/${name}`);
  for (const [name, program] of Object.entries(ETCD_COMMANDS)) {
    // conclavectl selects a compatibility mode by the name of this link.
    fs.symlinkSync(`${program}.js`, path.join(folder, `dist/${name}.js`));
    writeCommand(folder, `etcd-bin/${name}`);
  }
  const components = [
    ...(await addRuntime(folder, arch)),
    ...nativePackages.map((name) => npmComponent(path.join(folder, 'node_modules', name))),
    ...[...linkedLibraries(ROOT).values()].flat(),
    ...readJson<string[]>(ROOT, 'dist/bundled.json').map((one) => npmComponent(`${ROOT}/${one}`)),
  ];
  fs.writeFileSync(path.join(folder, 'sbom.cdx.json'), billOfMaterials(CONCLAVE, components));
}

/** The script works through links, and leaves no shell between systemd and the program. */
function writeCommand(folder: string, file: string): void {
  const script = `#!/bin/sh
self=$(PATH=$PATH:/usr/bin:/bin readlink -f -- "$0") || exit
root=\${self%/*/*}
exec "$root/runtime/bin/node" ${NODE_START_OPTION} "$root/dist/${path.basename(file)}.js" "$@"
`;
  fs.mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
  fs.writeFileSync(path.join(folder, file), script, { mode: 0o755 });
}
