/**
 * Uploads every row of an engine snapshot. Unlike an etcd snapshot, that includes the sessions, alarms
 * and members, on which the results of later entries depend.
 */
import type { Index } from '@conclave/base';
import type { BackupRowReader } from '@conclave/snapshot';
import { formatId, fullBackupName, partName } from '../format/object-names.js';
import { type FullBackupManifest, encodeRecord } from '../format/records.js';
import type { UploadContext } from './ports.js';
import { sleep } from './steps.js';
import { type Steps, TaskFailure, wait } from './task.js';
import type { TimelineCursor } from './timeline-cursor.js';

/** Objects are retried separately, so that one failed request does not waste a large backup. */
const ATTEMPTS_MAX = 4;
const RETRY_MS = 1_000;
const STREAM_POLL_MS = 20;

/** `flush` requests the upload of the entries up to an index, even if they changed nothing. */
export function* uploadFullBackup(
  context: UploadContext,
  cursor: TimelineCursor,
  flush: (index: Index) => void,
): Steps {
  const { probe, clock } = context;
  const startMs = clock.monotonicMs();
  const backupId = formatId(BigInt(`0x${context.newId()}`));
  const { parts, ...manifest } = yield* uploadParts(context, cursor, backupId);
  const { index, term, revision, createdMs } = manifest.head;
  flush(index);
  while (cursor.tail.index < index) yield* sleep(context, STREAM_POLL_MS);
  const full = { index, term, revision, timeMs: Math.floor(createdMs), parts, backupId };
  const record = { ...manifest, head: { ...manifest.head, createdMs: full.timeMs } };
  yield* createWithRetries(context, fullBackupName(cursor.timeline, full), [encodeRecord(record)]);
  cursor.full = full;
  const took = `${((clock.monotonicMs() - startMs) / 1_000).toFixed(3)}s`;
  probe.log('info', 'uploaded full backup', { timeline: cursor.timeline.number, revision, took });
}

function* uploadParts(
  context: UploadContext,
  { timeline }: TimelineCursor,
  backupId: string,
): Steps<FullBackupManifest & { readonly parts: number }> {
  const reader = yield* openRows(context);
  try {
    const { head, hash } = reader.backup;
    for (let part = 0; ; part++) {
      const chunks = yield* readPart(reader, context.options.objectBytes);
      if (chunks.length === 0) return { head, hash, rows: reader.rows, parts: part };
      const name = partName(timeline, { index: head.index, backupId, part });
      yield* createWithRetries(context, name, chunks);
    }
  } finally {
    context.backups.close(reader, false);
  }
}

function* openRows({ backups }: UploadContext): Steps<BackupRowReader> {
  let cancel = (): void => undefined;
  try {
    return yield* wait<BackupRowReader>((done) => {
      cancel = backups.openRows((error, reader) => done(error?.text ?? null, reader ?? undefined));
    });
  } finally {
    cancel();
  }
}

/** Returns no chunks after the last row. */
function* readPart(reader: BackupRowReader, partBytes: number): Steps<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for (let bytes = 0; bytes < partBytes;) {
    const chunk = yield* wait<Uint8Array | null>((done) => reader.read(done));
    if (chunk === null) break;
    chunks.push(chunk);
    bytes += chunk.length;
  }
  return chunks;
}

function* createWithRetries(
  context: UploadContext,
  name: string,
  chunks: readonly Uint8Array[],
): Steps {
  for (let attempt = 1; ; attempt++) {
    try {
      return yield* wait((done) => context.store.create(name, chunks, done));
    } catch (error) {
      if (!(error instanceof TaskFailure) || attempt === ATTEMPTS_MAX) throw error;
    }
    yield* sleep(context, RETRY_MS);
  }
}
