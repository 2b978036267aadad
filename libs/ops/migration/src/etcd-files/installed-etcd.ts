/** Finds the patch release that wrote a data directory from the etcd binary on this machine. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type EtcdRelease, parseRelease } from './etcd-release.js';

const VERSION_TIMEOUT_MS = 10_000;

export interface InstalledEtcd {
  readonly file: string;
  readonly release: EtcdRelease;
}

/**
 * Returns the first `etcd` in `searchPath`. Returns null if there is none, or if it was installed after
 * `lastWriteMs` and so cannot have written the directory.
 */
export function findInstalledEtcd(searchPath: string, lastWriteMs: number): InstalledEtcd | null {
  const file = searchPath
    .split(path.delimiter)
    .filter((directory) => path.isAbsolute(directory))
    .map((directory) => path.join(directory, 'etcd'))
    .find((candidate) => fs.existsSync(candidate));
  if (file === undefined) return null;
  // Package managers preserve mtime, so only ctime shows when the binary or a link to it was replaced.
  if (Math.max(fs.statSync(file).ctimeMs, fs.lstatSync(file).ctimeMs) > lastWriteMs) return null;
  // etcd exits with an error if an ETCD_* variable is invalid, so it gets no environment.
  const options = { encoding: 'utf8', timeout: VERSION_TIMEOUT_MS, env: {} } as const;
  const { status, stdout } = spawnSync(file, ['--version'], options);
  // conclave-node also prints an etcd version, but no Go version.
  if (status !== 0 || !/^Go Version:/m.test(stdout)) return null;
  const release = parseRelease(/^etcd Version: (\S+)/m.exec(stdout)?.[1] ?? '');
  return release === null ? null : { file, release };
}
