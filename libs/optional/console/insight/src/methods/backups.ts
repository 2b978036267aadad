/**
 * Lists, creates, verifies and downloads the backups in a member's backup directory. Creating or
 * verifying a large backup can outlast a call, so those calls return once the work has started, and
 * `Backups` reports its progress and result.
 */
import { Status } from '@conclave/base';
import {
  ArchivePiece,
  ArchiveRangesResponse,
  BackupPiece,
  BackupRequest,
  BackupsRequest,
  BackupsResponse,
  type Codec,
  ReadArchiveRequest,
  ReadBackupRequest,
} from '@conclave/wire';
import { type ApiContext, type UnaryCall, serveAtMember } from '@conclave/api';
import type { BackupFiles, BackupFilesDone } from '../ports.js';
import type { InsightContext } from '../insight-context.js';

const ERROR_CODES = {
  busy: Status.RESOURCE_EXHAUSTED,
  missing: Status.NOT_FOUND,
  // Gateways and clients do not retry this status.
  failed: Status.FAILED_PRECONDITION,
} as const;

const NO_DIRECTORY =
  'conclave: backups are not enabled on this member; start it with --backup-dir DIR';

const NO_ARCHIVE =
  'conclave: continuous backup is not enabled on this member; start it with --backup-url URL';
const BAD_ARCHIVE_READ = 'conclave: a prefix and a positive revision are required';

export function backups(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  serveAtMember(api, call, BackupsRequest.decode(body).memberID, body, () => {
    const { backupFiles } = insight;
    // Not an error, so that listing the backups of all members works if some have no directory.
    if (backupFiles === undefined) call.reply(BackupsResponse.encode(BackupsResponse.create({})));
    else backupFiles.list(respondWith(call, BackupsResponse));
  });
}

export function takeBackup(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  inDirectory(api, insight, call, BackupsRequest.decode(body), body, (files) => {
    files.take(respondWith(call, BackupsResponse));
  });
}

export function checkBackup(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = BackupRequest.decode(body);
  inDirectory(api, insight, call, request, body, (files) => {
    files.check(request.name, respondWith(call, BackupsResponse));
  });
}

export function readBackup(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = ReadBackupRequest.decode(body);
  inDirectory(api, insight, call, request, body, (files) => {
    files.read(request.name, request.offset, respondWith(call, BackupPiece));
  });
}

export function archiveRanges(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  serveAtMember(api, call, BackupsRequest.decode(body).memberID, body, () => {
    const { archiveBrowser } = insight;
    if (archiveBrowser === undefined) call.end(Status.FAILED_PRECONDITION, NO_ARCHIVE);
    else call.reply(ArchiveRangesResponse.encode(archiveBrowser.ranges()));
  });
}

export function readArchive(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = ReadArchiveRequest.decode(body);
  if (request.prefix.length === 0 || request.revision <= 0) {
    return call.end(Status.INVALID_ARGUMENT, BAD_ARCHIVE_READ);
  }
  serveAtMember(api, call, request.memberID, body, () => {
    const { archiveBrowser } = insight;
    if (archiveBrowser === undefined) return call.end(Status.FAILED_PRECONDITION, NO_ARCHIVE);
    const encode = (piece: ArchivePiece): Uint8Array =>
      ArchivePiece.encode({ ...piece, memberID: api.replica.memberId });
    archiveBrowser.read(request, respondWith(call, { encode }));
  });
}

function inDirectory(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  { memberID }: { readonly memberID: bigint },
  body: Uint8Array,
  serve: (files: BackupFiles) => void,
): void {
  serveAtMember(api, call, memberID, body, () => {
    const { backupFiles } = insight;
    if (backupFiles === undefined) call.end(Status.FAILED_PRECONDITION, NO_DIRECTORY);
    else serve(backupFiles);
  });
}

function respondWith<T>(call: UnaryCall, codec: Pick<Codec<T>, 'encode'>): BackupFilesDone<T> {
  return (result) => {
    if (result.ok) call.reply(codec.encode(result.value));
    else call.end(ERROR_CODES[result.code], `conclave: ${result.text}`);
  };
}
