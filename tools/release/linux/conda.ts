/** Installs pinned conda-forge packages with micromamba. */
import * as path from 'node:path';
import { readJson } from '../../workspace/files.js';
import { run, temporaryFolder, verifyChecksum } from '../host.js';
import type { Architecture, CondaPin } from './pins.js';

const PLATFORMS = { x64: 'linux-64', arm64: 'linux-aarch64' };

/** The record that micromamba writes after it has verified a package against `sha256`. */
export interface CondaRecord {
  readonly name: string;
  readonly version: string;
  readonly build: string;
  readonly subdir: string;
  readonly license: string;
  readonly sha256: string;
  readonly extracted_package_dir: string;
}

/** Installs exactly these packages into a temporary prefix. The records are in the order of `pins`. */
export function installConda(
  arch: Architecture,
  pins: readonly CondaPin[],
): { prefix: string; records: CondaRecord[] } {
  const prefix = path.join(temporaryFolder(), 'prefix');
  run('micromamba', [
    ...['create', '--yes', '--quiet', '--no-deps', '--override-channels', '--channel=conda-forge'],
    ...['--platform', PLATFORMS[arch], '--prefix', prefix],
    ...pins.map(([spec]) => spec),
  ]);
  const records = pins.map(([spec, sha256]) => {
    const record = readJson<CondaRecord>(prefix, `conda-meta/${spec.replaceAll('=', '-')}.json`);
    verifyChecksum(spec, record.sha256, sha256);
    return record;
  });
  return { prefix, records };
}
