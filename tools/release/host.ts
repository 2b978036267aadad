/** Commands, checksums and temporary folders on the machine that builds a release. */
import { spawnSync } from 'node:child_process';
import { type BinaryToTextEncoding, createHash } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';

const TIMEOUT_MS = 20 * 60_000;
const OUTPUT_BYTES_MAX = 64 << 20;

/** Returns the standard output. If the command fails, throws an error with all of its output. */
export function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const { status, error, stdout, stderr } = spawnSync(command, args, {
    cwd: ROOT,
    env: { ...process.env, ...env },
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
    maxBuffer: OUTPUT_BYTES_MAX,
  });
  if (status === 0) return stdout;
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') {
    throw new Error(`${command} is not installed; see docs/internals/releasing.md`);
  }
  throw new Error(`${command} ${args.join(' ')} failed:\n${error?.message ?? stdout + stderr}`);
}

export function digest(
  file: string,
  algorithm = 'sha256',
  encoding: BinaryToTextEncoding = 'hex',
): string {
  return createHash(algorithm).update(fs.readFileSync(file)).digest(encoding);
}

export function verifyChecksum(name: string, actual: string, pinned: string): void {
  if (actual !== pinned) throw new Error(`${name} has checksum ${actual}, expected ${pinned}`);
}

/** The folder is deleted when the process exits. */
export function temporaryFolder(): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-release-'));
  if (temporaryFolders.push(folder) === 1) {
    process.once('exit', () => {
      for (const one of temporaryFolders) fs.rmSync(one, { recursive: true, force: true });
    });
  }
  return folder;
}
const temporaryFolders: string[] = [];

/** Copies the content of a file or folder, following links, and creates the parents of `to`. */
export function copy(from: string, to: string): void {
  fs.cpSync(fs.realpathSync(from), to, { recursive: true, dereference: true });
}
