/** TLS files for connections that a server opens as a client of another cluster. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import type { FlagSubset } from '../flags/flag-reader.js';
import type { Flag } from '../flags/flag-values.js';

/** Each path is '' if it is not set. */
export interface DialFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export function readDialFiles<Prefix extends string>(
  read: FlagSubset<Flag<`${NoInfer<Prefix>}${'cacert' | 'cert' | 'key'}`, 'string'>>,
  prefix: Prefix,
): DialFiles {
  return {
    caFile: read.text(`${prefix}cacert`),
    certFile: read.text(`${prefix}cert`),
    keyFile: read.text(`${prefix}key`),
  };
}

/** The contents of the files. */
export type DialSecrets = Readonly<Partial<Record<'ca' | 'cert' | 'key', Buffer>>>;

/**
 * Reads the files. `prefix` is that of the `cacert`, `cert` and `key` flags, for error messages.
 * Returns null if no file is set, in which case Node's default CAs apply. Throws if a file cannot
 * be used.
 */
export function readDialSecrets(given: DialFiles, prefix: string): DialSecrets | null {
  const all = [
    ['ca', `--${prefix}cacert`, given.caFile],
    ['cert', `--${prefix}cert`, given.certFile],
    ['key', `--${prefix}key`, given.keyFile],
  ] as const;
  const files = all.filter(([, , file]) => file !== '');
  if (files.length === 0) return null;
  const tls: { ca?: Buffer; cert?: Buffer; key?: Buffer } = {};
  for (const [name, flag, file] of files) {
    const bytes = readFlagFile(flag, file);
    try {
      // `createSecureContext` accepts a bundle without certificates, and then trusts no server.
      if (name !== 'key') new X509Certificate(bytes);
    } catch {
      throw new Error(`${flag}: ${file} is not a valid certificate`);
    }
    tls[name] = bytes;
  }
  try {
    createSecureContext(tls);
  } catch (error) {
    throw new Error(`${files.map(([, flag]) => flag).join(', ')}: ${(error as Error).message}`);
  }
  return tls;
}

function readFlagFile(flag: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new Error(`${flag}: cannot read ${file}: ${(error as Error).message}`);
  }
}
