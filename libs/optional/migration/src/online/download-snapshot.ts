/**
 * Downloads a backup for `snapshot save FILE`: writes FILE.part, verifies its SHA-256 and renames
 * it.
 *
 * After a broken connection, or in a later run, the download resumes where it stopped if the member
 * still has the same backup. Otherwise it starts over, and reports that.
 *
 * Invariants: FILE exists only once it is complete, verified and durable. FILE.part is a prefix of
 * exactly one backup, which its header identifies.
 */
import { type Hash, createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { BACKUP_POSITION, EMPTY_METADATA, Status, backoffMs } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { NODE_FS, readBackupHead, writeAllSync } from '@conclave/storage';
import { MaintenanceService, SnapshotResponse } from '@conclave/wire';
import { renameDurablySync } from '@conclave/storage/files';
import type { ProgressReporter } from '../progress-reporter.js';
import type { ClusterConnection } from './remote-cluster.js';

/** The number of consecutive attempts without progress after which the download fails. */
const FAILED_ATTEMPTS_MAX = 6;
const RETRY_MS_MAX = 2_000;
const SHA_BYTES = 32;

export interface SaveReport {
  readonly bytes: number;
  /** The server's version, from its responses. */
  readonly version: string;
}

/** `log` receives messages about retries. Error messages are meant for the operator. */
export async function downloadSnapshot(
  file: string,
  endpoints: ClusterConnection,
  bar: ProgressReporter,
  log: (text: string) => void,
): Promise<SaveReport> {
  const part = new PartialDownload(`${file}.part`);
  await part.open(log);
  try {
    const report = await receive(part, endpoints, bar, log);
    part.finish(file);
    return report;
  } finally {
    bar.end();
    part.close();
  }
}

async function receive(
  part: PartialDownload,
  endpoints: ClusterConnection,
  bar: ProgressReporter,
  log: (text: string) => void,
): Promise<SaveReport> {
  for (let failedAttempts = 0, attempt = 0; ; attempt++) {
    const url = endpoints.urls[(attempt >> 1) % endpoints.urls.length] as string;
    const before = part.bytes;
    try {
      return await receiveFrom(url, part, endpoints, bar);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.status === Status.FAILED_PRECONDITION && part.bytes > 0) {
        bar.end();
        log(`${url} cannot resume the partial snapshot; starting over`);
        part.startOver();
        continue;
      }
      const mayRecover =
        error.status === Status.UNAVAILABLE || error.status === Status.RESOURCE_EXHAUSTED;
      failedAttempts = part.bytes > before ? 1 : failedAttempts + 1;
      const partialText =
        part.bytes > 0 ? `; the ${part.bytes} bytes received so far are in ${part.path}` : '';
      if (!mayRecover || failedAttempts >= FAILED_ATTEMPTS_MAX)
        throw new Error(error.message + partialText);
      bar.end();
      log(`${error.message}; retrying`);
      await pause(backoffMs(failedAttempts, 100, RETRY_MS_MAX));
    }
  }
}

/** Makes one attempt. The last message is the checksum, so one message is always held back. */
async function receiveFrom(
  url: string,
  part: PartialDownload,
  endpoints: ClusterConnection,
  bar: ProgressReporter,
): Promise<SaveReport> {
  const metadata =
    part.resumePosition === null
      ? EMPTY_METADATA
      : new Map([[BACKUP_POSITION, part.resumePosition]]);
  const responses = endpoints.requestStream(
    MaintenanceService.snapshot,
    {},
    { endpoint: url, metadata },
  );
  let held: SnapshotResponse | null = null;
  for await (const message of responses) {
    if (held !== null) {
      part.add(held.blob);
      bar.show(part.bytes, part.bytes + held.remainingBytes);
    }
    held = message;
  }
  if (held === null || held.blob.length !== SHA_BYTES) {
    throw new Error(`${url} ended the snapshot without a SHA-256 checksum`);
  }
  part.seal(held.blob);
  return { bytes: part.bytes, version: held.version };
}

/** FILE.part and the running checksum of its contents. */
class PartialDownload {
  readonly path: string;
  #fd = -1;
  #bytes = 0;
  #sha: Hash = createHash('sha256');
  #id: string | null = null;

  constructor(file: string) {
    this.path = file;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The backup's ID and the offset from which the member should resume it, or null. */
  get resumePosition(): string | null {
    this.#id ??= this.#bytes > 0 ? this.#readId() : null;
    return this.#id === null ? null : `${this.#id}:${this.#bytes}`;
  }

  /** Resumes the file of an earlier run if its header is readable. */
  async open(log: (text: string) => void): Promise<void> {
    const left = fs.statSync(this.path, { throwIfNoEntry: false });
    this.#fd = fs.openSync(this.path, left === undefined ? 'w+' : 'r+', 0o600);
    if (left === undefined || left.size === 0) return;
    const head = await readBackupHead(this.path);
    if (head === null) {
      log(`${this.path} is not a resumable snapshot; starting over`);
      return this.startOver();
    }
    for await (const chunk of fs.createReadStream(this.path)) this.#sha.update(chunk as Buffer);
    this.#bytes = left.size;
    this.#id = head.id;
    log(`resuming ${this.path} at byte ${left.size} (snapshot of revision ${head.revision})`);
  }

  add(bytes: Uint8Array): void {
    writeAllSync(NODE_FS, this.#fd, bytes, this.#bytes);
    this.#sha.update(bytes);
    this.#bytes += bytes.length;
  }

  startOver(): void {
    fs.ftruncateSync(this.#fd, 0);
    this.#bytes = 0;
    this.#id = null;
    this.#sha = createHash('sha256');
  }

  /**
   * Verifies and appends the checksum. On a mismatch the file is deleted, because it cannot be
   * resumed.
   */
  seal(sha: Uint8Array): void {
    const own = this.#sha.digest();
    if (!own.equals(sha)) {
      fs.rmSync(this.path);
      throw new Error(
        `snapshot checksum mismatch: the received data has SHA-256 ${own.toString('hex')}, expected ` +
          `${Buffer.from(sha).toString('hex')}. The partial file was deleted; save the snapshot again`,
      );
    }
    fs.writeSync(this.#fd, sha, 0, sha.length, this.#bytes);
    this.#bytes += sha.length;
  }

  /** Renames the file atomically and durably. */
  finish(file: string): void {
    fs.fsyncSync(this.#fd);
    renameDurablySync(this.path, file);
  }

  close(): void {
    if (this.#fd < 0) return;
    fs.closeSync(this.#fd);
    this.#fd = -1;
    // An empty file has nothing to resume.
    if (this.#bytes === 0) fs.rmSync(this.path, { force: true });
  }

  #readId(): string | null {
    const head = Buffer.alloc(Math.min(this.#bytes, 64 * 1024));
    fs.readSync(this.#fd, head, 0, head.length, 0);
    return /"id":"([0-9a-f]{1,16})"/.exec(head.toString('latin1'))?.[1] ?? null;
  }
}
