/**
 * Manages this member's backups. Each is created on request and retained for a while, so that an
 * interrupted download can resume. Their number is bounded, because each pins space in the engine.
 *
 * An idle reader is aborted after `stallTicksMax`, and a backup without readers is dropped after
 * `retentionTicks`. `release` drops all backups before the engine is closed.
 */
import { assert, assertLe } from '@conclave/base';
import { BackupReading } from './backup-reader.js';
import { Backup, type BackupPoint, type Sha256 } from './backup.js';
import { NO_PACE, type Pace } from '../types.js';

export interface BackupsOptions {
  /** Maximum concurrent backups, including those retained for resumption. */
  readonly backupsMax: number;
  readonly keptTicks: number;
  readonly stallTicksMax: number;
  /** How long HashKV may block compaction. A slower backup has no hash. */
  readonly hashTicksMax: number;
  /** The size of one message. etcd uses 32 KiB. */
  readonly pieceBytes: number;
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
  readonly pace?: Pace;
}

/** Where an interrupted download stopped. */
export interface BackupPlace {
  readonly id: string;
  readonly offset: number;
}

export type BackupRefusal =
  | { readonly code: 'too-many'; readonly text: string }
  /** The backup has expired or was made by another member. The client must start over. */
  | { readonly code: 'gone'; readonly text: string }
  | { readonly code: 'failed'; readonly text: string };

export type OpenDone = (refusal: BackupRefusal | null, reading: BackupReading | null) => void;

/** Maximum readers per backup, which allows for broken connections that are not yet detected. */
const READINGS_MAX = 8;

interface Kept {
  readonly backup: Backup;
  readonly readings: Set<BackupReading>;
  idleTicks: number;
  ageTicks: number;
}

interface Opening {
  cancelled: boolean;
  backup: Backup | null;
  readonly done: OpenDone;
}

export class Backups {
  readonly #options: BackupsOptions;
  readonly #ports: BackupsPorts;
  readonly #kept = new Map<string, Kept>();
  readonly #openings = new Set<Opening>();
  /**
   * Captures in progress and closed backups that still have readers, and callbacks that wait for
   * both.
   */
  #releasing = 0;
  #whenReleased: (() => void)[] = [];

  constructor(options: BackupsOptions, ports: BackupsPorts) {
    assertLe(1, options.backupsMax, 'backupsMax');
    assertLe(1, options.pieceBytes, 'pieceBytes');
    this.#options = options;
    this.#ports = ports;
  }

  /** The number of backups, including those being opened. */
  get size(): number {
    return this.#kept.size + this.#openings.size;
  }

  /** Opens a new backup, or resumes a retained one at `position`. The returned function cancels. */
  open(place: BackupPlace | null, done: OpenDone): () => void {
    if (place !== null) {
      done(...this.#again(place));
      return () => undefined;
    }
    if (!this.#makeRoom()) {
      const text = `too many backups are in progress (limit ${this.#options.backupsMax}); try again later`;
      done({ code: 'too-many', text }, null);
      return () => undefined;
    }
    const opening: Opening = { cancelled: false, backup: null, done };
    this.#openings.add(opening);
    this.#ports.take(
      () => this.#begin(opening),
      (failure, point) => this.#taken(opening, failure, point),
    );
    return () => this.#cancel(opening);
  }

  /** Closes a reader. If `useful`, the backup is retained so that the client can resume. */
  close(reading: Pick<BackupReading, 'read'>, useful: boolean): void {
    assert(reading instanceof BackupReading, 'the reader was opened here');
    if (reading.over) return;
    reading.close();
    const kept = this.#kept.get(reading.backup.id);
    if (kept === undefined) return;
    kept.readings.delete(reading);
    kept.idleTicks = 0;
    if (kept.readings.size === 0 && !useful) this.#drop(kept);
  }

  tick(): void {
    for (const kept of [...this.#kept.values()]) {
      if (++kept.ageTicks === this.#options.hashTicksMax) kept.backup.giveUpHash();
      for (const reading of [...kept.readings]) {
        if (++reading.idleTicks < this.#options.stallTicksMax) continue;
        kept.readings.delete(reading);
        kept.idleTicks = 0;
        reading.giveUp();
      }
      if (kept.readings.size === 0 && ++kept.idleTicks >= this.#options.keptTicks) {
        this.#drop(kept);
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
    for (const kept of [...this.#kept.values()]) {
      for (const reading of [...kept.readings]) reading.giveUp();
      this.#drop(kept);
    }
    this.#settle();
  }

  #again({ id, offset }: BackupPlace): [BackupRefusal | null, BackupReading | null] {
    const kept = this.#kept.get(id);
    if (kept === undefined || offset > kept.backup.bytesRead) {
      return [{ code: 'gone', text: `backup ${id} is no longer available on this member` }, null];
    }
    if (kept.readings.size >= READINGS_MAX) {
      const text = `too many concurrent reads of backup ${id} (limit ${READINGS_MAX}); try again later`;
      return [{ code: 'too-many', text }, null];
    }
    return [null, this.#read(kept, offset)];
  }

  #read(kept: Kept, offset: number): BackupReading {
    const reading = new BackupReading(
      kept.backup,
      offset,
      this.#options.pieceBytes,
      this.#ports.pace ?? NO_PACE,
    );
    kept.readings.add(reading);
    return reading;
  }

  /** The engine must stay open until the returned function is called. */
  #begin(opening: Opening): (() => void) | null {
    if (opening.cancelled) return null;
    this.#releasing++;
    return () => {
      this.#releasing--;
      this.#settle();
    };
  }

  #taken(opening: Opening, failure: string | null, point: BackupPoint | null): void {
    if (opening.cancelled || point === null) {
      point?.hash?.end();
      point?.snapshot.release();
      this.#openings.delete(opening);
      const text = failure ?? 'cannot read the state';
      if (!opening.cancelled) opening.done({ code: 'failed', text }, null);
      return;
    }
    const backup = new Backup(point, this.#ports.sha256());
    opening.backup = backup;
    backup.prepare(() => {
      if (opening.cancelled) return;
      this.#openings.delete(opening);
      const kept = { backup, readings: new Set<BackupReading>(), idleTicks: 0, ageTicks: 0 };
      this.#kept.set(backup.id, kept);
      opening.done(null, this.#read(kept, 0));
    });
  }

  #cancel(opening: Opening): void {
    if (!this.#openings.delete(opening)) return;
    opening.cancelled = true;
    if (opening.backup !== null) this.#let(opening.backup);
  }

  /**
   * Evicts the backup that has been idle longest if the limit is reached. False if none is idle.
   */
  #makeRoom(): boolean {
    if (this.size < this.#options.backupsMax) return true;
    let idle: Kept | null = null;
    for (const kept of this.#kept.values()) {
      if (kept.readings.size > 0) continue;
      if (idle === null || kept.idleTicks > idle.idleTicks) idle = kept;
    }
    if (idle === null) return false;
    this.#drop(idle);
    return true;
  }

  #drop(kept: Kept): void {
    this.#kept.delete(kept.backup.id);
    this.#let(kept.backup);
  }

  #let(backup: Backup): void {
    this.#releasing++;
    backup.close(() => {
      this.#releasing--;
      this.#settle();
    });
  }

  #settle(): void {
    if (this.#releasing > 0) return;
    const waiting = this.#whenReleased;
    this.#whenReleased = [];
    for (const released of waiting) released();
  }
}
