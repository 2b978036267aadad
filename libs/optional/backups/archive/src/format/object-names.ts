/**
 * The layout of an archive, format 1.
 *
 *     archive                                              the format and the archive's ID
 *     first-start.json                                     permits one empty cluster
 *     timelines/NUMBER-ID-PARENT                           one sequence of committed writes
 *     NUMBER-ID/full/INDEX-TERM-REVISION-TIME-PARTS-BACKUP the manifest of a full backup
 *     NUMBER-ID/parts/INDEX-BACKUP-PART                    the rows of a full backup
 *     NUMBER-ID/changes/A/B/LAST-FIRST-TERM-REVISION-TIME-CRC   the log entries FIRST to LAST
 *     NUMBER-ID/gaps/AFTER-RESUME                          entries that could not be uploaded
 *     NUMBER-ID/overlaps/ID                                the cluster still ran after timeline ID began
 *     NUMBER-ID/clock                                      exists briefly, to read the store's clock
 *     checks/verified-ID/TIME-REVISION                     the last test restore of timeline ID
 *
 * Names hold everything that is needed to plan a restore, so planning downloads little. Indexes
 * are padded, so that names sort by index. A and B are the leading digits of LAST, which keeps the
 * directories of a file system small. The contents of an object never change.
 */
import type { Index, Revision, Term } from '@conclave/base';

export const ARCHIVE_MARKER = 'archive';
export const TIMELINES_PREFIX = 'timelines/';

/** False for other objects under the URL, such as those of an archive in a subdirectory. */
export function isArchiveObject(name: string): boolean {
  return /^(archive$|(timelines\/)?\d+-[\da-f]{16}[/-])/.test(name);
}

export interface TimelineName {
  /** Counts from 1, in order of creation. */
  readonly number: number;
  /** 16 random hex digits, which the cluster also holds in its state. */
  readonly id: string;
  /** The ID of the timeline from which the cluster was restored, or null. */
  readonly parentId: string | null;
}

/** The state after the log entry at `index`. */
export interface ArchivePoint {
  readonly index: Index;
  readonly term: Term;
  readonly revision: Revision;
  /** Unix time. No entry up to `index` was applied later. */
  readonly timeMs: number;
}

export interface FullBackupName extends ArchivePoint {
  readonly parts: number;
  /** 16 random hex digits. */
  readonly backupId: string;
}

/** The point is the segment's last entry. Its revision can be a lower bound: see `Mark`. */
export interface SegmentName extends ArchivePoint {
  readonly firstIndex: Index;
  /** The CRC-32C of the last entry's data. */
  readonly entryCrc: number;
}

/** The entries after `afterIndex`, up to and including `resumeIndex`, were not uploaded. */
export interface GapName {
  readonly afterIndex: Index;
  readonly resumeIndex: Index;
}

export interface PartName {
  readonly index: Index;
  readonly backupId: string;
  /** Counts from 0. */
  readonly part: number;
}

/** A member restored `revision`, which was current at `timeMs`, and found it equal to its state. */
export type VerificationName = Pick<ArchivePoint, 'revision' | 'timeMs'>;

/** A parsed name, with the name itself. */
export type Named<T> = T & { readonly name: string };

export type ObjectKind = 'full' | 'parts' | 'changes' | 'gaps' | 'overlaps';

const NO_PARENT = '0'.repeat(16);

/** Formats an archive, timeline or backup ID. */
export function formatId(id: bigint): string {
  return id.toString(16).padStart(16, '0');
}

/** Returns the common prefix of a timeline's objects, or of those of one kind. */
export function timelinePrefix({ number, id }: TimelineName, kind?: ObjectKind): string {
  return `${pad(number, 6)}-${id}/${kind === undefined ? '' : `${kind}/`}`;
}

export function timelineName({ number, id, parentId }: TimelineName): string {
  return `${TIMELINES_PREFIX}${pad(number, 6)}-${id}-${parentId ?? NO_PARENT}`;
}

export function fullBackupName(timeline: TimelineName, full: FullBackupName): string {
  const fields = [pad(full.index), full.term, full.revision, full.timeMs, full.parts];
  return `${timelinePrefix(timeline, 'full')}${fields.join('-')}-${full.backupId}`;
}

export function partName(timeline: TimelineName, { index, backupId, part }: PartName): string {
  return `${timelinePrefix(timeline, 'parts')}${pad(index)}-${backupId}-${pad(part, 6)}`;
}

export function segmentName(timeline: TimelineName, segment: SegmentName): string {
  const { index, firstIndex, term, revision, timeMs, entryCrc } = segment;
  const fields = [pad(firstIndex), term, revision, timeMs, entryCrc];
  return `${segmentsFrom(timeline, index)}-${fields.join('-')}`;
}

/** Returns a name that directly precedes the segments that end at or after `index`. */
export function segmentsFrom(timeline: TimelineName, index: Index): string {
  const last = pad(index);
  return `${timelinePrefix(timeline, 'changes')}${last.slice(0, 9)}/${last.slice(9, 12)}/${last}`;
}

export function gapName(timeline: TimelineName, { afterIndex, resumeIndex }: GapName): string {
  return `${timelinePrefix(timeline, 'gaps')}${pad(afterIndex)}-${pad(resumeIndex)}`;
}

export function overlapName(timeline: TimelineName, newerId: string): string {
  return timelinePrefix(timeline, 'overlaps') + newerId;
}

export function verificationsPrefix(timelineId: string): string {
  return `checks/verified-${timelineId}/`;
}

export function verificationName(
  timelineId: string,
  { timeMs, revision }: VerificationName,
): string {
  return `${verificationsPrefix(timelineId)}${pad(timeMs)}-${revision}`;
}

/** Like the other parsers, it returns null for any other name. */
export function parseTimeline(name: string): Named<TimelineName> | null {
  const match = /^timelines\/(\d{6})-([0-9a-f]{16})-([0-9a-f]{16})$/.exec(name);
  if (match === null) return null;
  const [, number, id = '', parent = ''] = match;
  return { name, number: Number(number), id, parentId: parent === NO_PARENT ? null : parent };
}

export function parseFullBackup(name: string): Named<FullBackupName> | null {
  const match = /\/full\/(\d{16})-(\d+)-(\d+)-(\d+)-(\d{1,6})-([0-9a-f]{16})$/.exec(name);
  if (match === null) return null;
  const [, index = 0, term = 0, revision = 0, timeMs = 0, parts = 0] = match.map(Number);
  return { name, index, term, revision, timeMs, parts, backupId: match[6] as string };
}

export function parsePart(name: string): Named<PartName> | null {
  const match = /\/parts\/(\d{16})-([0-9a-f]{16})-(\d{6})$/.exec(name);
  if (match === null) return null;
  return { name, index: Number(match[1]), backupId: match[2] as string, part: Number(match[3]) };
}

export function parseSegment(name: string): Named<SegmentName> | null {
  const match = /\/changes\/\d{9}\/\d{3}\/(\d{16})-(\d{16})-(\d+)-(\d+)-(\d+)-(\d+)$/.exec(name);
  if (match === null) return null;
  const [, index = 0, firstIndex = 0, term = 0, revision = 0, timeMs = 0, entryCrc = 0] =
    match.map(Number);
  return { name, index, firstIndex, term, revision, timeMs, entryCrc };
}

export function parseGap(name: string): Named<GapName> | null {
  const match = /\/gaps\/(\d{16})-(\d{16})$/.exec(name);
  return match && { name, afterIndex: Number(match[1]), resumeIndex: Number(match[2]) };
}

export function parseVerification(name: string): Named<VerificationName> | null {
  const match = /^checks\/verified-[0-9a-f]{16}\/(\d{16})-(\d+)$/.exec(name);
  return match && { name, timeMs: Number(match[1]), revision: Number(match[2]) };
}

/** Returns the names that `parse` accepts, in sorted order. */
export function parseAll<T>(names: readonly string[], parse: (name: string) => T | null): T[] {
  return [...names].sort().flatMap((name) => parse(name) ?? []);
}

function pad(number: number, digits = 16): string {
  return String(number).padStart(digits, '0');
}
