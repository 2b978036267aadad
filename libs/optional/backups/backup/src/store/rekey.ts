/** Encrypts the objects of an archive again with the first key, so that the other keys can be retired. */
import { isArchiveObject } from '@conclave/archive';
import type { BackupKey } from './backup-key.js';
import { readObject, sealObject, usesFirstKey } from './envelope.js';
import { ObjectError, type ObjectStore } from './object-store.js';

const PAGE_OBJECTS = 1_000;
const CONCURRENT_OBJECTS = 8;

export interface RekeyCounts {
  objects: number;
  rewritten: number;
}

/** Each object is replaced atomically, so the archive stays readable with the full key file. */
export async function rekey(
  store: ObjectStore,
  key: BackupKey,
  signal: AbortSignal,
): Promise<RekeyCounts> {
  const counts = { objects: 0, rewritten: 0 };
  const visit = async (name: string): Promise<void> => {
    try {
      if (!(await usesFirstKey(name, store.read(name, signal), key))) {
        const data = await readObject(store, name, key, signal);
        await store.replace(name, await sealObject(name, data, key), signal);
        counts.rewritten++;
      }
      counts.objects++;
    } catch (error) {
      // The leader has deleted an expired object.
      if (!(error instanceof ObjectError) || error.code !== 'missing') throw error;
    }
  };
  for (let after: string | undefined = ''; after !== undefined;) {
    const page: readonly { name: string }[] = await store.list('', {
      after,
      limit: PAGE_OBJECTS,
      signal,
    });
    const names = page.map(({ name }) => name).filter(isArchiveObject);
    for (let at = 0; at < names.length; at += CONCURRENT_OBJECTS) {
      await Promise.all(names.slice(at, at + CONCURRENT_OBJECTS).map(visit));
    }
    after = page.at(-1)?.name;
  }
  return counts;
}
