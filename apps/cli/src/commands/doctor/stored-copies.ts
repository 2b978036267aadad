/**
 * Reads the copies in data directories and in the continuous backup. The modules that read files load
 * RocksDB, so they are imported only if they are needed.
 */
import type { ArchiveSource } from '@conclave/backup/restore';
import type { ArchiveCopy, Copy, MemberCopy, Survey } from '@conclave/recovery';
import { failureText } from '../../shared/subcommand/errors.js';
import { within } from './deadline.js';

export type StoredCopies = Pick<Survey, 'copies' | 'unreadable' | 'notes'>;

export const NO_COPIES: StoredCopies = { copies: [], unreadable: [], notes: [] };

export async function readDirectories(
  directories: readonly string[],
  walDir?: string | null,
): Promise<StoredCopies> {
  const found: StoredCopies[] = [];
  for (const one of directories) found.push(await orUnreadable(one, readDirectory(one, walDir)));
  const notes = found.flatMap(({ copies }) => copies).flatMap(verdictNotes);
  return mergeCopies([...found, { ...NO_COPIES, notes }]);
}

/** An intact copy has none. */
function verdictNotes(copy: Copy): string[] {
  if (copy.type === 'archive') return [];
  const { label, damage, uncheckedReason } = copy;
  if (damage) return [`${label} is damaged: ${damage.message}`];
  return uncheckedReason ? [`${label} was not fully checked for damage: ${uncheckedReason}`] : [];
}

export async function readBackup(
  source: ArchiveSource | null,
  timeoutMs: number,
): Promise<StoredCopies> {
  if (source === null) return NO_COPIES;
  const notes: string[] = [];
  const warn = (text: string): void => void notes.push(text);
  const late = `${source.url} did not respond within ${Math.round(timeoutMs / 1_000)} s; if it is only slow, raise --command-timeout`;
  const read = within(
    timeoutMs,
    (signal) => readArchive({ ...source, warn, signal }),
    () => new Error(late),
  );
  return mergeCopies([{ ...NO_COPIES, notes }, await orUnreadable('the backup', read)]);
}

export function mergeCopies(all: readonly StoredCopies[]): StoredCopies {
  return {
    copies: all.flatMap(({ copies }) => copies),
    unreadable: all.flatMap(({ unreadable }) => unreadable),
    notes: all.flatMap(({ notes }) => notes),
  };
}

function orUnreadable(what: string, read: Promise<Copy | Copy[]>): Promise<StoredCopies> {
  return read.then(
    (found) => ({ ...NO_COPIES, copies: [found].flat() }),
    (error: unknown) => {
      const note = `cannot read ${what}, which may still hold data: ${failureText(error)}`;
      return { copies: [], unreadable: [what], notes: [note] };
    },
  );
}

async function readDirectory(directory: string, walDir?: string | null): Promise<MemberCopy> {
  const { summarizeDirectory } = await import('@conclave/migration/offline');
  const summary = await summarizeDirectory(directory, walDir);
  return { ...summary, type: 'directory', name: '', label: summary.dataDir, hasLeader: false };
}

async function readArchive(source: ArchiveSource): Promise<ArchiveCopy[]> {
  const { readLatestPoints, withArchive } = await import('@conclave/backup/restore');
  const { points, archiveId } = await withArchive(source, async (archive) => ({
    points: await readLatestPoints(archive),
    archiveId: archive.id,
  }));
  const { url, keyFile } = source;
  return points.map(({ index, term, timeMs, ...rest }) => {
    const label = points.length === 1 ? 'the backup' : `timeline ${rest.timeline} of the backup`;
    const time = new Date(timeMs).toISOString();
    const position = { lastIndex: index, lastTerm: term, commitIndex: index };
    return { ...rest, ...position, type: 'archive', archiveId, label, url, keyFile, time };
  });
}
