/** Temporary directories and other test helpers. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import type { DiskDone } from '@conclave/base';

export function temporaryDirectory(): string {
  return fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-storage-'));
}

/** Resolves with the error's code, or `ok`. */
export function outcome(start: (done: DiskDone) => void): Promise<string> {
  return new Promise((resolve) => start((failure) => resolve(failure?.code ?? 'ok')));
}

/** Flips the bits of `mask` in one byte of a file. */
export function flipBit(file: string, offset: number, mask = 1): void {
  const fd = fs.openSync(file, 'r+');
  const byte = Buffer.alloc(1);
  fs.readSync(fd, byte, 0, 1, offset);
  byte[0] = (byte[0] as number) ^ mask;
  fs.writeSync(fd, byte, 0, 1, offset);
  fs.closeSync(fd);
}
