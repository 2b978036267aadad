/**
 * Adds Node.js and its shared libraries to an archive, in runtime/, and their licenses in licenses/.
 *
 * The executable has a DT_RPATH of `$ORIGIN/../lib`, which also applies to the addons that it loads.
 * Unlike LD_LIBRARY_PATH, this does not affect the commands that `conclavectl` runs.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { copy, run } from '../host.js';
import { type CondaRecord, installConda } from './conda.js';
import { downloadNode } from './node-release.js';
import { type Architecture, CONDA_RUNTIME, NODE_VERSION, PATCHELF } from './pins.js';
import type { Component } from './sbom.js';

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

  const { folder: source, url } = await downloadNode(arch);
  const node = path.join(folder, 'runtime/bin/node');
  copy(path.join(source, 'bin/node'), node);
  copy(path.join(source, 'LICENSE'), path.join(folder, 'licenses/nodejs/LICENSE'));
  const rpath = ['--force-rpath', '--set-rpath', '$ORIGIN/../lib'];
  run(path.join(patchelf.prefix, 'bin/patchelf'), [...rpath, node]);
  const purl = `pkg:generic/nodejs@${NODE_VERSION}?download_url=${encodeURIComponent(url)}`;
  const nodejs = { name: 'nodejs', version: NODE_VERSION, license: 'MIT', purl };
  return [nodejs, ...records.map(condaComponent)];
}

function condaComponent({ name, version, build, subdir, license, sha256 }: CondaRecord): Component {
  const purl = `pkg:conda/${name}@${version}?build=${build}&channel=conda-forge&subdir=${subdir}`;
  return { name, version, license, purl, sha256 };
}
