/**
 * Copies the flushed state of a running database with hard links. The binding has no checkpoints,
 * and cannot pause file deletion without also pausing reads and writes.
 *
 * RocksDB syncs a file before the manifest refers to it, and deletes it only after the manifest has
 * recorded its removal. If the manifest does not change while the files are linked, the links
 * therefore include every file that it refers to.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { storageError } from '../storage-error.js';
import { type RocksOptions, openRocks } from './binding.js';
import { writeCurrentFormat } from './state-format.js';
import { syncDirectoryLater } from '../files/file-system.js';

const ATTEMPTS_MAX = 100;
const DATA_FILE = /^\d+\.(sst|blob)$/;
const METADATA_FILE = /^(CURRENT|MANIFEST-\d+)$/;

/** Creates `target`, which must not exist. Removes it again on failure. */
export async function createCheckpoint(
  source: string,
  target: string,
  options: RocksOptions,
): Promise<void> {
  const { mkdir, readdir, rm } = fs.promises;
  await mkdir(target, { mode: 0o700 });
  try {
    await linkState(source, target);
    // Opening verifies the copy, shortens its manifest, and unlinks obsolete or unfinished files.
    await (await openRocks(target, options)).close();
    for (const name of await readdir(target)) {
      if (!DATA_FILE.test(name) && !METADATA_FILE.test(name)) await rm(path.join(target, name));
    }
    await writeCurrentFormat(target);
    await syncDirectoryLater(path.dirname(target));
  } catch (error) {
    await rm(target, { recursive: true, force: true });
    throw error;
  }
}

async function linkState(source: string, target: string): Promise<void> {
  const { link, readFile, readdir, stat, writeFile } = fs.promises;
  const linked = new Set<string>();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const current = await readFile(path.join(source, 'CURRENT'), 'latin1');
    const manifestFile = path.join(source, current.trim());
    const manifest = await readFile(manifestFile).catch(ignoreMissing);
    for (const name of await readdir(source)) {
      if (!DATA_FILE.test(name) || linked.has(name)) continue;
      await link(path.join(source, name), path.join(target, name)).catch(ignoreMissing);
      linked.add(name);
    }
    const after = await stat(manifestFile).catch(ignoreMissing);
    if (manifest === null || manifest.length !== after?.size) continue;
    if (current !== (await readFile(path.join(source, 'CURRENT'), 'latin1'))) continue;
    await writeFile(path.join(target, current.trim()), manifest);
    await writeFile(path.join(target, 'CURRENT'), current);
    return;
  }
  throw storageError('disk', `state ${source} changed during ${ATTEMPTS_MAX} checkpoint attempts`);
}

function ignoreMissing(error: NodeJS.ErrnoException): null {
  if (error.code !== 'ENOENT') throw error;
  return null;
}
