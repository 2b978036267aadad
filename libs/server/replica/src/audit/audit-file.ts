import { type DiskDone, type Probe, type RollingFile, concatBytes } from '@conclave/base';
import { AUDIT_FILE_HEADER } from './audit-format.js';

/**
 * Serializes the writes to the audit log's file. After a failure it logs a warning and stops
 * writing, because data after a torn block could not be read.
 */
export class AuditFile {
  readonly #file: RollingFile;
  readonly #probe: Probe;
  #queue: (Uint8Array | 'roll')[] = [];
  #isWriting = false;
  #hasHeader = false;
  #failed = false;
  #waiting: (() => void)[] = [];

  constructor(file: RollingFile, probe: Probe) {
    this.#file = file;
    this.#probe = probe;
  }

  get isIdle(): boolean {
    return !this.#isWriting && !this.#failed;
  }

  /** Returns null if the file cannot be read. */
  read(): { readonly older: Uint8Array; readonly newer: Uint8Array } | null {
    try {
      const saved = this.#file.readSync();
      this.#hasHeader = saved.newer.length > 0;
      return saved;
    } catch (error) {
      this.#fail((error as Error).message);
      return null;
    }
  }

  append(bytes: Uint8Array): void {
    this.#add(bytes);
  }

  roll(): void {
    this.#add('roll');
  }

  /** Calls `done` once no write is in flight, which may be immediately. */
  whenIdle(done: () => void): void {
    if (this.#isWriting) this.#waiting.push(done);
    else done();
  }

  #add(what: Uint8Array | 'roll'): void {
    if (this.#failed) return;
    this.#queue.push(what);
    if (!this.#isWriting) this.#next();
  }

  #next(): void {
    const next = this.#queue.shift();
    if (next === undefined) return this.#idle();
    const done: DiskDone = (failure) => {
      if (failure !== null) this.#fail(failure.message);
      this.#next();
    };
    const hadHeader = this.#hasHeader;
    this.#hasHeader = next !== 'roll';
    this.#isWriting = true;
    if (next === 'roll') this.#file.roll(done);
    else this.#file.append(hadHeader ? next : concatBytes([AUDIT_FILE_HEADER, next]), done);
  }

  #idle(): void {
    this.#isWriting = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done();
  }

  #fail(error: string): void {
    this.#failed = true;
    this.#queue = [];
    const text = 'cannot write the audit log; it is kept in memory only until the member restarts';
    this.#probe.log('warn', text, { error });
  }
}
