/**
 * Manages this member's backups. Each is created on request and retained for a while, so that an
 * interrupted download can resume. Their number is bounded, because each pins space in the engine.
 *
 * An idle reader is aborted after `stallTicksMax`, and a backup without readers is dropped after
 * `retentionTicks`. `release` drops all backups before the engine is closed.
 */
import { assert, assertLe } from '@conclave/base';
import { BackupReader, BackupRowReader } from './backup-reader.js';
import { Backup, type BackupPoint, type Sha256 } from './backup.js';
import { NO_THROTTLE, type Throttle } from '../types.js';

export interface BackupsOptions {
  /** Maximum concurrent backups, including those retained for resumption. */
  readonly backupsMax: number;
  readonly retentionTicks: number;
  readonly stallTicksMax: number;
  /** The size of one message. etcd uses 32 KiB. */
  readonly chunkBytes: number;
}

export interface BackupsPorts {
  /**
   * Captures a state that includes all writes so far, and asynchronously passes it or an error to
   * `done`. It calls `begin` just before using the engine, and calls the returned function after
   * `done` or once it holds nothing. If `begin` returns null, the request was cancelled, and it
   * calls nothing.
   */
  take(
    begin: () => (() => void) | null,
    done: (failure: string | null, point: BackupPoint | null) => void,
  ): void;
  sha256(): Sha256;
  /** Shared by all readers. Unthrottled by default. */
  readonly throttle?: Throttle;
}

/** Where an interrupted download stopped. */
export interface BackupPosition {
  readonly id: string;
  readonly offset: number;
}

export type BackupOpenError =
  | { readonly code: 'too-many'; readonly text: string }
  /** The backup has expired or was made by another member. The client must start over. */
  | { readonly code: 'gone'; readonly text: string }
  | { readonly code: 'failed'; readonly text: string };

export type OpenDone = (error: BackupOpenError | null, reader: BackupReader | null) => void;

/** Maximum readers per backup, which allows for broken connections that are not yet detected. */
const READERS_MAX = 8;
/** Encoding this many bytes of rows blocks the event loop for about a millisecond. */
const ROW_CHUNK_BYTES = 128 * 1024;

interface RetainedBackup {
  readonly backup: Backup;
  readonly readers: Set<BackupReader | BackupRowReader>;
  idleTicks: number;
}

interface PendingBackup {
  cancelled: boolean;
  readonly done: OpenDone;
}

export class Backups {
  readonly #options: BackupsOptions;
  readonly #ports: BackupsPorts;
  readonly #retained = new Map<string, RetainedBackup>();
  readonly #openings = new Set<PendingBackup>();
  /**
   * Captures in progress and closed backups that still have readers, and callbacks that wait for
   * both.
   */
  #releasing = 0;
  #whenReleased: (() => void)[] = [];

  constructor(options: BackupsOptions, ports: BackupsPorts) {
    assertLe(1, options.backupsMax, 'backupsMax');
    assertLe(1, options.chunkBytes, 'pieceBytes');
    this.#options = options;
    this.#ports = ports;
  }

  /** The number of backups, including those being opened. */
  get size(): number {
    return this.#retained.size + this.#openings.size;
  }

  /** Opens a new backup, or resumes a retained one at `position`. The returned function cancels. */
  open(position: BackupPosition | null, done: OpenDone): () => void {
    if (position !== null) {
      done(...this.#resume(position));
      return () => undefined;
    }
    if (!this.#evictIfFull()) {
      const text = `too many backups are in progress (limit ${this.#options.backupsMax}); try again later`;
      done({ code: 'too-many', text }, null);
      return () => undefined;
    }
    const opening: PendingBackup = { cancelled: false, done };
    this.#openings.add(opening);
    this.#ports.take(
      () => (opening.cancelled ? null : this.#hold()),
      (failure, point) => this.#taken(opening, failure, point),
    );
    return () => this.#cancel(opening);
  }

  /** Like `open`, but reads the raw rows of a new backup instead of an etcd snapshot. */
  openRows(
    done: (error: BackupOpenError | null, reader: BackupRowReader | null) => void,
  ): () => void {
    return this.open(null, (error, file) => {
      if (file === null) return done(error, null);
      const throttle = this.#ports.throttle ?? NO_THROTTLE;
      const reader = new BackupRowReader(file.backup, ROW_CHUNK_BYTES, throttle);
      this.#retained.get(file.backup.id)?.readers.add(reader);
      this.close(file, false);
      done(null, reader);
    });
  }

  /** Closes a reader. If `useful`, the backup is retained so that the client can resume. */
  close(reader: Pick<BackupReader, 'read'>, useful: boolean): void {
    assert(
      reader instanceof BackupReader || reader instanceof BackupRowReader,
      'the reader was opened here',
    );
    if (reader.over) return;
    reader.close();
    const retained = this.#retained.get(reader.backup.id);
    if (retained === undefined) return;
    retained.readers.delete(reader);
    retained.idleTicks = 0;
    if (retained.readers.size === 0 && !useful) this.#drop(retained);
  }

  tick(): void {
    for (const retained of [...this.#retained.values()]) {
      for (const reader of [...retained.readers]) {
        if (++reader.idleTicks < this.#options.stallTicksMax) continue;
        retained.readers.delete(reader);
        retained.idleTicks = 0;
        reader.abort();
      }
      if (retained.readers.size === 0 && ++retained.idleTicks >= this.#options.retentionTicks) {
        this.#drop(retained);
      }
    }
  }

  /** Aborts all backups, and calls `released` once the engine is no longer in use. */
  release(released: () => void): void {
    this.#whenReleased.push(released);
    for (const opening of [...this.#openings]) {
      this.#cancel(opening);
      opening.done(
        { code: 'failed', text: 'the member is applying a snapshot or shutting down' },
        null,
      );
    }
    for (const retained of [...this.#retained.values()]) {
      for (const reader of [...retained.readers]) reader.abort();
      this.#drop(retained);
    }
    this.#notifyReleased();
  }

  #resume({ id, offset }: BackupPosition): [BackupOpenError | null, BackupReader | null] {
    const retained = this.#retained.get(id);
    if (retained === undefined || offset > retained.backup.bytesRead) {
      return [{ code: 'gone', text: `backup ${id} is no longer available on this member` }, null];
    }
    if (retained.readers.size >= READERS_MAX) {
      const text = `too many concurrent reads of backup ${id} (limit ${READERS_MAX}); try again later`;
      return [{ code: 'too-many', text }, null];
    }
    return [null, this.#read(retained, offset)];
  }

  #read(retained: RetainedBackup, offset: number): BackupReader {
    const reader = new BackupReader(
      retained.backup,
      offset,
      this.#options.chunkBytes,
      this.#ports.throttle ?? NO_THROTTLE,
    );
    retained.readers.add(reader);
    return reader;
  }

  /** The engine must stay open until the returned function is called. */
  #hold(): () => void {
    this.#releasing++;
    return () => {
      this.#releasing--;
      this.#notifyReleased();
    };
  }

  #taken(opening: PendingBackup, failure: string | null, point: BackupPoint | null): void {
    if (opening.cancelled || point === null) {
      point?.snapshot.release();
      this.#openings.delete(opening);
      const text = failure ?? 'cannot read the state';
      if (!opening.cancelled) opening.done({ code: 'failed', text }, null);
      return;
    }
    const backup = new Backup(point, this.#ports.sha256());
    this.#openings.delete(opening);
    const retained = { backup, readers: new Set<BackupReader>(), idleTicks: 0 };
    this.#retained.set(backup.id, retained);
    opening.done(null, this.#read(retained, 0));
  }

  #cancel(opening: PendingBackup): void {
    if (this.#openings.delete(opening)) opening.cancelled = true;
  }

  /**
   * Evicts the backup that has been idle longest if the limit is reached. False if none is idle.
   */
  #evictIfFull(): boolean {
    if (this.size < this.#options.backupsMax) return true;
    let idle: RetainedBackup | null = null;
    for (const retained of this.#retained.values()) {
      if (retained.readers.size > 0) continue;
      if (idle === null || retained.idleTicks > idle.idleTicks) idle = retained;
    }
    if (idle === null) return false;
    this.#drop(idle);
    return true;
  }

  #drop(retained: RetainedBackup): void {
    this.#retained.delete(retained.backup.id);
    retained.backup.close(this.#hold());
  }

  #notifyReleased(): void {
    if (this.#releasing > 0) return;
    const waiting = this.#whenReleased;
    this.#whenReleased = [];
    for (const released of waiting) released();
  }
}
