/** The files that `conclavectl recover` leaves beside `member`: a request, and the backup that it restores. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { REQUEST_FILE } from '@conclave/recovery';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import { writeFileDurablySync } from '../files/durable-file.js';

/** Matches only the IDs that the command derives, because operators keep their own backups here too. */
const STAGED = /^recovery-\d+-(index-\d+-)?hash-\d+\.backup$/;

export class RequestFiles {
  readonly #directory: string;
  readonly #file: string;

  constructor(dataDirectory: string) {
    this.#directory = dataDirectory;
    this.#file = path.join(dataDirectory, REQUEST_FILE);
  }

  /** Returns the path of the backup with this ID. */
  backup(id: string): string {
    return path.join(this.#directory, `recovery-${id.replaceAll(/[^\w-]/g, '')}.backup`);
  }

  read(): Uint8Array | null {
    return fs.existsSync(this.#file) ? fs.readFileSync(this.#file) : null;
  }

  /** Replaces the request atomically and durably, and deletes every backup other than `backup`. */
  write(bytes: Uint8Array, backup: string | null): void {
    const gid = this.#sharedGroup();
    if (backup !== null && gid !== null) this.#share(backup, gid);
    writeFileDurablySync(this.#file, bytes, gid === null ? {} : { mode: 0o640, gid });
    this.#finish(backup);
  }

  remove(): void {
    fs.rmSync(this.#file, { force: true });
    this.#finish(null);
  }

  /** On an empty volume that root owns, only the group that may write identifies the member's user. */
  #sharedGroup(): number | null {
    const { gid, mode } = fs.statSync(this.#directory);
    return process.getuid?.() === 0 && (mode & 0o020) !== 0 ? gid : null;
  }

  #share(file: string, gid: number): void {
    const fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
    try {
      if (fs.fstatSync(fd).gid !== gid) fs.fchownSync(fd, 0, gid);
      fs.fchmodSync(fd, 0o640);
    } finally {
      fs.closeSync(fd);
    }
  }

  #finish(kept: string | null): void {
    syncDirectorySync(NODE_FS, this.#directory);
    for (const name of fs.readdirSync(this.#directory)) {
      const file = path.join(this.#directory, name);
      if (STAGED.test(name) && file !== kept) fs.rmSync(file, { force: true });
    }
  }
}
