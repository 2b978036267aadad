/**
 * The files that identify a member and its current state.
 *
 *     member/identity   cluster ID, member ID and incarnation, which never change
 *     member/current    state directory number and first log segment; replaced atomically
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { createHash } from 'node:crypto';
import type { ConclaveError, CurrentState } from '@conclave/base';
import { diskError, storageError } from '../storage-error.js';
import { defaultLogDirectory, recordedLogDirectory, holdsLog } from '../log/log-directory.js';
import { numbered } from './state-versions.js';
import { encodeChecksummed, decodeChecksummed } from '../files/checksummed-text.js';
import { DirectoryFormat } from './directory-format.js';

const CURRENT_FORMAT = 1;

export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Chosen randomly at bootstrap. It distinguishes a wiped directory from the original. */
  readonly incarnation: bigint;
}

export function encodeIdentity(
  identity: Identity,
  format: number = DirectoryFormat.LEGACY,
): Uint8Array {
  return encodeChecksummed(format, {
    clusterId: identity.clusterId.toString(16),
    memberId: identity.memberId.toString(16),
    incarnation: identity.incarnation.toString(16),
  });
}

/** Throws `corrupt` or `unknown-format`. */
export function decodeIdentity(bytes: Uint8Array, file: string): Identity {
  const { CURRENT, LEGACY } = DirectoryFormat;
  const fields = decodeChecksummed(bytes, CURRENT, `identity ${file}`, LEGACY);
  const id = (name: keyof Identity): bigint => {
    const text = String(fields[name]);
    if (!/^[0-9a-f]{1,16}$/.test(text)) {
      throw storageError('corrupt', `identity ${file} is corrupt: ${name} is not a valid ID`);
    }
    return BigInt(`0x${text}`);
  };
  return {
    clusterId: id('clusterId'),
    memberId: id('memberId'),
    incarnation: id('incarnation'),
  };
}

export function encodeCurrent(current: CurrentState): Uint8Array {
  const { stateNumber, firstSegment } = current;
  return encodeChecksummed(CURRENT_FORMAT, { stateNumber, firstSegment });
}

/** Throws `corrupt` or `unknown-format`. */
export function decodeCurrent(bytes: Uint8Array, file: string): CurrentState {
  const fields = decodeChecksummed(bytes, CURRENT_FORMAT, `file ${file}`);
  const number = (name: keyof CurrentState): number => {
    const value = fields[name];
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1) {
      throw storageError('corrupt', `file ${file} is corrupt: ${name} is not a number`);
    }
    return value;
  };
  return { stateNumber: number('stateNumber'), firstSegment: number('firstSegment') };
}

/** Reads both files without taking the lock. Throws `missing`, `corrupt` or `unknown-format`. */
export function readMemberFilesSync(dataDirectory: string): {
  readonly identity: Identity;
  readonly current: CurrentState;
  readonly logDirectory: string;
} {
  if (fs.statSync(dataDirectory, { throwIfNoEntry: false }) === undefined)
    throw storageError('missing', `directory ${dataDirectory} does not exist`);
  const member = path.join(dataDirectory, 'member');
  return {
    identity: readFile(member, 'identity', decodeIdentity),
    current: readFile(member, 'current', decodeCurrent),
    logDirectory: recordedLogDirectory(member),
  };
}

/** Like `readMemberFilesSync`, but works around files that are damaged or missing. */
export function readRemainingFilesSync(
  dataDirectory: string,
  walDir?: string | null,
): {
  readonly identity: Identity | undefined;
  readonly firstSegment: number | undefined;
  /** The directory of the state. */
  readonly state: string | undefined;
  readonly logDirectory: string;
} {
  const member = path.join(dataDirectory, 'member');
  const unlessDamaged = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      if (['missing', 'corrupt'].includes((error as ConclaveError).code)) return undefined;
      throw error;
    }
  };
  const current = unlessDamaged(() => readFile(member, 'current', decodeCurrent));
  const recorded = unlessDamaged(() => recordedLogDirectory(member)) ?? defaultLogDirectory(member);
  const places = [
    recorded,
    walDir ? path.resolve(walDir) : recorded,
    defaultLogDirectory(member),
  ] as const;
  const logDirectory = places.find(holdsLog) ?? places[1];
  const segments = fs.existsSync(logDirectory) ? fs.readdirSync(logDirectory).sort() : [];
  // A state above the current one may be a partial snapshot.
  const states = numbered(member, 'state');
  const state = states.find(({ number }) => number === current?.stateNumber) ?? states.at(-1);
  return {
    identity: unlessDamaged(() => readFile(member, 'identity', decodeIdentity)),
    firstSegment: current?.firstSegment ?? (Number.parseInt(segments[0] ?? '', 16) || undefined),
    state: state && path.join(member, state.name),
    logDirectory,
  };
}

function readFile<T>(
  member: string,
  name: string,
  decode: (bytes: Uint8Array, file: string) => T,
): T {
  const file = path.join(member, name);
  try {
    return decode(fs.readFileSync(file), file);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    throw isMissing
      ? storageError('missing', `file ${file} is missing`)
      : diskError(error, `read ${name}`);
  }
}

/**
 * Derives IDs as etcd does, so that the same configuration produces the same cluster.
 *
 * Returns the first 8 bytes, big-endian, of the SHA-1 of the sorted peer URLs and the salt. The
 * salt is the cluster token for an initial member, and the Unix time in seconds for an added one.
 */
export function memberId(peerURLs: readonly string[], salt: string): bigint {
  return first8(Buffer.from([...peerURLs].sort().join('') + salt));
}

/** Returns the first 8 bytes of the SHA-1 of the initial members' sorted 8-byte IDs. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  [...memberIds]
    .sort((a, b) => (a < b ? -1 : 1))
    .forEach((id, i) => bytes.writeBigUInt64BE(id, 8 * i));
  return first8(bytes);
}

function first8(bytes: Buffer): bigint {
  return createHash('sha1').update(bytes).digest().readBigUInt64BE(0);
}
