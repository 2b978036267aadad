import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { RocksEngine } from '@conclave/storage';
import type { ProgressReporter } from '../progress-reporter.js';
import type { ArchiveReader } from './archive-reader.js';
import type { ReplayPlan } from './plan-restore.js';
import { type ReplayedState, withReplayedState } from './replay-archive.js';

/** Rebuilds a point in a private directory under TMPDIR, which is removed when `use` ends. */
export async function withScratchState<T>(
  archive: ArchiveReader,
  plan: ReplayPlan,
  bar: ProgressReporter,
  use: (state: ReplayedState) => Promise<T>,
): Promise<T> {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'conclave-restore-'));
  try {
    const engine = await RocksEngine.open(path.join(directory, 'state'));
    try {
      return await withReplayedState(archive, plan, engine, bar, use);
    } finally {
      await new Promise((resolve) => engine.close(resolve));
    }
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}
