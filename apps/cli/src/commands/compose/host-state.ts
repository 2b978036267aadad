/** The volume in which the services `renewal` and `credentials` leave facts for `doctor`. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { SERVER_UID, readIfExists, writeFor } from './files.js';

export const STATE_DIRECTORY = '/state';
/** `renewal` writes its status at least this often. */
export const STATUS_INTERVAL_MS = 3_600_000;

export interface ServiceStatus {
  readonly atMs: number;
  /** Empty if the last round succeeded. */
  readonly problem: string;
}

export interface CredentialRecord {
  /** The name of the volume, or the path of the directory on its file system. */
  readonly location: string;
  readonly certificate: string;
  /** The service `renewal` mounts the location. */
  readonly isRenewed: boolean;
}

export function writeStatus(state: string, problem: string): void {
  write(state, 'renewal', { atMs: Date.now(), problem });
}

export function readStatus(state: string): ServiceStatus | null {
  return JSON.parse(readIfExists(join(state, 'renewal.json')) || 'null');
}

export function writeCredentialRecord(state: string, record: CredentialRecord): void {
  const id = createHash('sha256').update(record.location).digest('hex').slice(0, 16);
  write(state, `credential-${id}`, record);
}

export function readCredentialRecords(state: string): CredentialRecord[] {
  return (existsSync(state) ? readdirSync(state) : [])
    .filter((name) => /^credential-\w+\.json$/.test(name))
    .map((name) => JSON.parse(readIfExists(join(state, name))));
}

function write(state: string, name: string, value: object): void {
  writeFor(SERVER_UID, join(state, `${name}.json`), JSON.stringify(value), 0o644);
}
