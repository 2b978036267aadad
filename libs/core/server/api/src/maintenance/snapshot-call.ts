/**
 * Maintenance/Snapshot: streams a backup in chunks, followed by its SHA-256.
 *
 * No message has a header. `remaining_bytes` is an estimate until the last chunk, where it is 0.
 * The next chunk is read only when the call has flow-control credit, which bounds the memory that a
 * slow client holds. The backup's throttle yields to the event loop.
 *
 * After a lost connection, a Conclave client can resume by sending the backup's ID and an offset as
 * `BACKUP_POSITION` metadata to the member that still holds the backup.
 */
import {
  BACKUP_POSITION,
  ChunkedMessage,
  Status,
  type StatusCode,
  sendChunked,
} from '@conclave/base';
import { SnapshotRequest, SnapshotResponse, putNumber, sizeOfNumber } from '@conclave/wire';
import type { BackupBytes, BackupSource } from '../options.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

const ERROR_CODES = {
  'too-many': Status.RESOURCE_EXHAUSTED,
  gone: Status.FAILED_PRECONDITION,
  failed: Status.UNAVAILABLE,
} as const;

/** The protobuf tag of `SnapshotResponse.blob`: field 3, length-delimited. */
const BLOB_TAG = (3 << 3) | 2;

export class SnapshotCall extends ServerStreamingCall<SnapshotRequest> {
  protected readonly codec = SnapshotRequest;
  readonly #checkCaller = this.api.access.adminCheck(this.call.headers);
  #startMs = 0;
  #waitingForCredit = false;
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
      const denial = this.#checkCaller();
      if (denial !== null) return this.fail(denial);
      if (blob === null) return this.#last(reading);
      if (this.#send(reading.bytes - reading.offset, blob)) this.#next();
      else this.#waitingForCredit = true;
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
    return sendChunked(this.call, encodeResponse(remainingBytes, blob, version));
  }

  protected release(code: StatusCode): void {
    this.#cancel?.();
    this.#cancel = null;
    if (this.#reading !== null) this.#source?.close(this.#reading, code !== Status.OK);
    this.#reading = null;
  }
}

/** Encodes a `SnapshotResponse` that refers to `blob` instead of copying it. */
function encodeResponse(remainingBytes: number, blob: Uint8Array, version: string): ChunkedMessage {
  const before = SnapshotResponse.encode(SnapshotResponse.create({ remainingBytes }));
  const head = new Uint8Array(before.length + 1 + sizeOfNumber(blob.length));
  head.set(before);
  head[before.length] = BLOB_TAG;
  putNumber(blob.length, head, before.length + 1);
  const tail = SnapshotResponse.encode(SnapshotResponse.create({ version }));
  return new ChunkedMessage([head, blob, tail], head.length + blob.length + tail.length);
}

function parsePosition(text: string | undefined): { id: string; offset: number } | 'bad' | null {
  if (text === undefined) return null;
  const match = /^([0-9a-f]{1,16}):(\d{1,15})$/.exec(text);
  if (match === null) return 'bad';
  return { id: match[1] as string, offset: Number(match[2]) };
}
