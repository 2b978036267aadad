/**
 * The mark of `conclavectl backup init`, which lets members with `--restore-from` create one empty cluster.
 *
 * A member removes the mark before it creates that cluster. The mark also expires, because one that was
 * written to an empty mount point is hidden while the volume is mounted, and returns when it is missing.
 * It has no secrets, so it is plain JSON even if the backup is encrypted.
 */
import { buffer } from 'node:stream/consumers';
import { ARCHIVE_MARKER, TIMELINES_PREFIX, isArchiveObject } from '@conclave/archive';
import { encodeUtf8 } from '@conclave/base';
import { ObjectError, type ObjectStore } from './object-store.js';

const NAME = 'first-start.json';
const FORMAT = 1;
const VALID_MS = 3_600_000;
/** Timelines sort first, because their names start with zeros. */
const LISTED_MAX = 100;

/** Replaces an earlier mark, and returns the Unix time at which the new one expires. */
export async function writeFirstStartMark(
  store: ObjectStore,
  nowMs: number,
  signal: AbortSignal,
): Promise<number> {
  for (const prefix of [ARCHIVE_MARKER, TIMELINES_PREFIX, '']) {
    const objects = await store.list(prefix, { limit: LISTED_MAX, signal });
    if (!objects.some(({ name }) => isArchiveObject(name))) continue;
    throw new Error(
      `${store.url} already has a backup, which members with --restore-from restore. For a new cluster, use an unused location`,
    );
  }
  await removeFirstStartMark(store);
  const text = `${JSON.stringify({ format: FORMAT, createdMs: nowMs })}\n`;
  await store.create(NAME, encodeUtf8(text), signal);
  return nowMs + VALID_MS;
}

/** A mark that is damaged, or of another format, permits nothing. The writer's clock may be ahead. */
export async function hasFirstStartMark(store: ObjectStore, nowMs: number): Promise<boolean> {
  const text = await readMark(store);
  try {
    const { format, createdMs } = JSON.parse(text ?? '') as Record<string, unknown>;
    if (format !== FORMAT || typeof createdMs !== 'number') return false;
    return Math.abs(nowMs - createdMs) < VALID_MS;
  } catch {
    return false;
  }
}

/** Needs no permission to delete unless there is a mark. */
export async function removeFirstStartMark(store: ObjectStore): Promise<void> {
  if ((await readMark(store)) !== null) await store.delete(NAME);
}

function readMark(store: ObjectStore): Promise<string | null> {
  return buffer(store.read(NAME)).then(String, (error: unknown) => {
    if (error instanceof ObjectError) return null;
    throw error;
  });
}
