/** Writes a point of an archive as the file that `snapshot save` would have produced at that time. */
import { createHash, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { openBackup, readBack, writeBackup } from '@conclave/backup';
import { createBackups } from '@conclave/member';
import { NODE_FS, syncDirectorySync } from '@conclave/storage';
import type { ProgressReporter } from '../progress-reporter.js';
import type { ArchiveReader } from './archive-reader.js';
import type { ReplayPlan } from './plan-restore.js';
import { type ReplayedState, type RestoredPoint, withFallback } from './replay-archive.js';
import { withScratchState } from './scratch-state.js';

/** The file appears only when it is complete. It replaces an existing file. */
export async function writeArchivedSnapshot(
  archive: ArchiveReader,
  plan: ReplayPlan,
  file: string,
  bar: ProgressReporter,
): Promise<RestoredPoint> {
  const part = `${file}.part`;
  // A bad path fails here, before the replay.
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new Error(`${file} exists and is not a regular file`);
  }
  fs.writeFileSync(part, '', { mode: 0o600 });
  try {
    const point = await withFallback(archive, plan, (next) =>
      withScratchState(archive, next, bar, async (state) => {
        await writeSnapshot(state, part, () => archive.source.signal?.throwIfAborted());
        return state.point;
      }),
    );
    fs.renameSync(part, file);
    syncDirectorySync(NODE_FS, path.dirname(path.resolve(file)));
    return point;
  } finally {
    bar.end();
    fs.rmSync(part, { force: true });
  }
}

async function writeSnapshot(
  { engine, offline, manifest: { head }, point }: ReplayedState,
  file: string,
  onProgress: () => void,
): Promise<void> {
  const backups = createBackups({
    clusterId: BigInt(`0x${head.clusterId}`),
    memberId: BigInt(`0x${head.memberId}`),
    version: head.version,
    machine: offline.machine,
    clock: { wallMs: () => point.timeMs, monotonicMs: () => 0 },
    engine: () => engine,
    throttle: (_, resume) => resume(),
    sha256: () => createHash('sha256'),
    newId: () => randomBytes(8).toString('hex'),
    // The reader also reports the failure.
    fatal: () => undefined,
  });
  try {
    // The state is captured when a batch ends.
    const [reader] = await Promise.all([openBackup(backups), offline.flush()]);
    await writeBackup(file, reader, onProgress);
    await readBack(file, reader);
  } finally {
    await new Promise<void>((resolve) => backups.release(resolve));
  }
}
