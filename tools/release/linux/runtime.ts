/**
 * Adds Node.js and its shared libraries to an archive, in runtime/, and their licenses in licenses/.
 *
 * The executable has a DT_RPATH of `$ORIGIN/../lib`, which also applies to the addons that it loads.
 * Unlike LD_LIBRARY_PATH, this does not affect the commands that `conclavectl` runs.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { messageOf } from '../../command.js';
import { copy, digest, run, temporaryFolder, verifyChecksum } from '../host.js';
import { type CondaRecord, installConda } from './conda.js';
import { type Architecture, CONDA_RUNTIME, OFFICIAL_NODE, PATCHELF } from './pins.js';
import type { Component } from './sbom.js';

const DOWNLOAD_TIMEOUT_MS = 600_000;

export async function addRuntime(folder: string, arch: Architecture): Promise<Component[]> {
  const pins = CONDA_RUNTIME[arch];
  const { prefix, records } = installConda(arch, pins);
  for (const file of pins.flatMap(([, , ...files]) => files)) {
    copy(path.join(prefix, file), path.join(folder, 'runtime', file));
  }
  for (const { name, extracted_package_dir: source } of records) {
    for (const from of ['info/licenses', 'share/licenses'].map((one) => path.join(source, one))) {
      if (fs.existsSync(from)) copy(from, path.join(folder, 'licenses', name));
    }
  }
  const patchelf = installConda('x64', [PATCHELF]);
  // GCC's packages contain the runtime exception, but not the license that it amends.
  const gpl = path.join(patchelf.records[0]!.extracted_package_dir, 'info/licenses/COPYING');
  copy(gpl, path.join(folder, 'licenses/GPL-3.0.txt'));

  const components = records.map(condaComponent);
  const official = OFFICIAL_NODE[arch];
  if (official === undefined) return components;
  const { version, sha256 } = official;
  const url = `https://nodejs.org/dist/v${version}/node-v${version}-linux-${arch}.tar.xz`;
  const source = await downloadArchive(url, sha256);
  const node = path.join(folder, 'runtime/bin/node');
  copy(path.join(source, 'bin/node'), node);
  copy(path.join(source, 'LICENSE'), path.join(folder, 'licenses/nodejs/LICENSE'));
  const rpath = ['--force-rpath', '--set-rpath', '$ORIGIN/../lib'];
  run(path.join(patchelf.prefix, 'bin/patchelf'), [...rpath, node]);
  const purl = `pkg:generic/nodejs@${version}?download_url=${encodeURIComponent(url)}`;
  return [{ name: 'nodejs', version, license: 'MIT', purl, sha256 }, ...components];
}

function condaComponent({ name, version, build, subdir, license, sha256 }: CondaRecord): Component {
  const purl = `pkg:conda/${name}@${version}?build=${build}&channel=conda-forge&subdir=${subdir}`;
  return { name, version, license, purl, sha256 };
}

/** Returns a folder with the content of the archive's top folder. */
async function downloadArchive(url: string, sha256: string): Promise<string> {
  const folder = temporaryFolder();
  const file = path.join(folder, path.basename(url));
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS) });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    fs.writeFileSync(file, Buffer.from(await response.arrayBuffer()));
  } catch (error) {
    const advice = 'check the connection, or select other architectures with --arch';
    throw new Error(`cannot download ${url}: ${messageOf(error)}; ${advice}`);
  }
  verifyChecksum(url, digest(file), sha256);
  run('tar', ['-xf', file, '-C', folder, '--strip-components=1', '--no-same-owner']);
  return folder;
}
