/**
 * Maintenance/Snapshot: streams a backup in chunks, followed by its SHA-256.
 *
 * No message has a header. `remaining_bytes` is an estimate until the last chunk, where it is 0.
 * The next chunk is read only when the call has flow-control credit, which bounds the memory that a
 * slow client holds.
 *
 * After a lost connection, a Conclave client can resume by sending the backup's ID and an offset as
 * `BACKUP_POSITION` metadata to the member that still holds the backup.
 */
import { BACKUP_POSITION, Status, type StatusCode } from '@conclave/base';
import { SnapshotRequest, SnapshotResponse } from '@conclave/wire';
import type { BackupBytes, BackupSource } from '../options.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

const ERROR_CODES = {
  'too-many': Status.RESOURCE_EXHAUSTED,
  gone: Status.FAILED_PRECONDITION,
  failed: Status.UNAVAILABLE,
} as const;

/** Eight chunks of 32 KiB fill the flow-control window of a call. */
const CHUNKS_PER_ITERATION = 8;

export class SnapshotCall extends ServerStreamingCall<SnapshotRequest> {
  protected readonly codec = SnapshotRequest;
  #startMs = 0;
  #waitingForCredit = false;
  #chunksThisIteration = 0;
  #cancel: (() => void) | null = null;
  #source: BackupSource | null = null;
  #reading: BackupBytes | null = null;

  protected start(): void {
    const source = this.api.ports.backups;
    if (source === undefined) {
      return this.end(Status.UNIMPLEMENTED, 'conclave: snapshots are not available on this member');
    }
    const position = parsePosition(this.call.headers.metadata.get(BACKUP_POSITION));
    if (position === 'bad') {
      const text = `conclave: metadata ${BACKUP_POSITION} must have the form <id>:<offset>`;
      return this.end(Status.INVALID_ARGUMENT, text);
    }
    this.#open(source, position);
  }

  drained(): void {
    if (!this.#waitingForCredit) return;
    this.#waitingForCredit = false;
    this.#next();
  }

  #open(source: BackupSource, position: { id: string; offset: number } | null): void {
    this.#source = source;
    this.#startMs = this.api.replica.nowMs;
    const cancel = source.open(position, (error, reading) => {
      this.#cancel = null;
      if (this.isEnded) {
        if (reading !== null) source.close(reading, false);
        return;
      }
      if (error !== null) {
        return this.end(ERROR_CODES[error.code], `conclave: snapshot: ${error.text}`);
      }
      this.#reading = reading;
      this.#next();
    });
    if (!this.isEnded && this.#reading === null) this.#cancel = cancel;
  }

  #next(): void {
    const reading = this.#reading;
    if (reading === null || this.isEnded) return;
    reading.read((failure, blob) => {
      if (this.isEnded) return;
      if (failure !== null) {
        return this.end(Status.UNAVAILABLE, `conclave: snapshot: ${failure}`);
      }
      if (blob === null) return this.#last(reading);
      const writable = this.#send(reading.bytes - reading.offset, blob);
      if (!writable) this.#waitingForCredit = true;
      else if (++this.#chunksThisIteration < CHUNKS_PER_ITERATION) this.#next();
      else this.#yield();
    });
  }

  #yield(): void {
    this.api.ports.scheduler.yieldTo(() => {
      this.#chunksThisIteration = 0;
      this.#next();
    });
  }

  #last(reading: BackupBytes): void {
    this.#send(0, reading.sha256);
    this.#source?.close(reading, false);
    const { replica, ports } = this.api;
    const seconds = (replica.nowMs - this.#startMs) / 1_000;
    ports.probe.observe('etcd_disk_backend_snapshot_duration_seconds', seconds);
    this.#reading = null;
    this.end(Status.OK, '');
  }

  #send(remainingBytes: number, blob: Uint8Array): boolean {
    const version = this.api.replica.machine.clusterVersion;
    const message = SnapshotResponse.encode({ header: null, remainingBytes, blob, version });
    return this.call.send(message);
  }

  protected release(code: StatusCode): void {
    this.#cancel?.();
    this.#cancel = null;
    if (this.#reading !== null) this.#source?.close(this.#reading, code !== Status.OK);
    this.#reading = null;
  }
}

function parsePosition(text: string | undefined): { id: string; offset: number } | 'bad' | null {
  if (text === undefined) return null;
  const match = /^([0-9a-f]{1,16}):(\d{1,15})$/.exec(text);
  if (match === null) return 'bad';
  return { id: match[1] as string, offset: Number(match[2]) };
}
