/** The files that the Compose subcommands share. */
import { randomBytes } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { secretText } from '@conclave/base';
import { writeFileAtomically } from '@conclave/certs';
import { mountSource } from '@conclave/process';
import { readSettingFile } from '@conclave/sockets';
import type { FileAccess } from '@conclave/storage/files';

/** The user that the servers run as. */
export const SERVER_UID = 1000;
/** Where the Compose files mount their own directory. */
export const PROJECT_DIRECTORY = '/project';
/** The health check of a background service tests for this file. */
export const READY_FILE = '/tmp/ready';

/** Returns the `deploy` directory of the image or the clone. */
export function deployDirectory(): string {
  const directory = join(dirname(realpathSync(process.argv[1] ?? '')), '..', 'deploy');
  if (existsSync(directory)) return directory;
  throw new Error(`${directory} not found; run this command from the container image`);
}

/** Starts with a letter, so that NATS parses it as a string. */
export function newSecret(): string {
  return `s${randomBytes(24).toString('hex').slice(1)}`;
}

/** Removes a byte order mark and surrounding white space, and rejects an empty file. */
export function readSecret(file: string): string {
  const secret = secretText(readSettingFile(file));
  if (!secret.ok) throw new Error(`${file}: ${secret.reason}`);
  if (secret.text.trim() === '') throw new Error(`${file} is empty`);
  return secret.text.trim();
}

export function readIfExists(file: string): string {
  return existsSync(file) ? readSettingFile(file).toString() : '';
}

/** Only root can give a file away, so any other caller remains its owner. */
export function accessFor(uid: number, mode = 0o600): FileAccess {
  return process.getuid?.() === 0 ? { mode, uid } : { mode };
}

export function writeFor(uid: number, file: string, text: string | Uint8Array, mode = 0o600): void {
  writeFileAtomically(file, text, accessFor(uid, mode));
}

/** Returns the name of the volume that is mounted at `target`, or else the mount's source path. */
export function locationOf(target: string): string {
  const source = mountSource(target, readIfExists('/proc/self/mountinfo')) ?? target;
  return /\/([^/]+)\/_data$/.exec(source)?.[1] ?? source;
}
