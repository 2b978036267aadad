/** Reads a member's states without changing them. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ConclaveError, type EngineReader, type DiskFailure, withCodeOf } from '@conclave/base';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { repairFormatFile } from '../rocksdb/state-format.js';

/** RocksDB never modifies these files. */
const IMMUTABLE = /^\d+\.(sst|blob)$/;

/** One version of a RocksDB database. Without `manifest`, it is the current one. */
export interface StateVersion {
  readonly directory: string;
  readonly manifest?: string;
}

/** Lists the files `KIND-<number>`, highest first. */
export function numbered(directory: string, kind: string): { name: string; number: number }[] {
  return fs
    .readdirSync(directory)
    .filter((name) => new RegExp(`^${kind}-\\d{1,15}$`).test(name))
    .map((name) => ({ name, number: Number(name.slice(kind.length + 1)) }))
    .sort((a, b) => b.number - a.number);
}

/** Returns every version of every state, newest first. Some may be incomplete. */
export function stateVersions(member: string): Required<StateVersion>[] {
  return numbered(member, 'state').flatMap((state) => {
    const directory = path.join(member, state.name);
    return numbered(directory, 'MANIFEST').map(({ name }) => ({ directory, manifest: name }));
  });
}

/** Whether a file of the state directory is needed to open the version with that manifest. */
export function belongsTo(manifest: string, name: string): boolean {
  return name === manifest || !/^(MANIFEST|OPTIONS|CURRENT)/.test(name);
}

/**
 * RocksDB writes to every database that it opens, and deletes the tables of other versions. It
 * therefore opens copies and links in `scratch`, which this function creates and removes.
 */
export async function withStateCopy<T>(
  { directory, manifest }: StateVersion,
  scratch: string,
  read: (reader: EngineReader) => Promise<T>,
): Promise<T> {
  fs.rmSync(scratch, { recursive: true, force: true });
  fs.mkdirSync(scratch, { mode: 0o700 });
  try {
    for (const name of fs.readdirSync(directory)) {
      const [source, target] = [path.join(directory, name), path.join(scratch, name)];
      if (/\.log$|^LO(G|CK)/.test(name) || (manifest && !belongsTo(manifest, name))) continue;
      if (IMMUTABLE.test(name)) fs.symlinkSync(source, target);
      else fs.writeFileSync(target, fs.readFileSync(source));
    }
    if (manifest) fs.writeFileSync(path.join(scratch, 'CURRENT'), `${manifest}\n`);
    else await repairFormatFile(scratch);
    const engine = await RocksEngine.open(scratch, undefined, { memoryBytes: 0, mustExist: true });
    const [result] = await Promise.allSettled([read(engine)]);
    const failure = await new Promise<DiskFailure | null>((closed) => engine.close(closed));
    if (result.status === 'fulfilled') return result.value;
    throw withCodeOf(failure, result.reason as Error);
  } catch (error) {
    const { code = 'disk', message } = error as NodeJS.ErrnoException;
    throw new ConclaveError(code, message.replaceAll(scratch, directory), {}, error);
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}
