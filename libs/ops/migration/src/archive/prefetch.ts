/** Downloads objects ahead of their consumer. A restore reads many small objects, so latency dominates. */
import type { ObjectStore, StoredObject } from '@conclave/backup/store';

const OBJECTS_MAX = 32;
const BYTES_MAX = 32 * 1024 * 1024;

export type ListedObject = Pick<StoredObject, 'name' | 'bytes'>;

/** Yields each object's name and bytes, in order. A failure is thrown when its object is reached. */
export async function* prefetch(
  store: ObjectStore,
  objects: readonly ListedObject[],
  signal: AbortSignal | undefined,
): AsyncIterable<readonly [object: ListedObject, sealed: Uint8Array]> {
  const downloads: { readonly body: Promise<Uint8Array>; readonly abort: () => void }[] = [];
  const abortAll = (): void => downloads.forEach(({ abort }) => abort());
  let started = 0;
  let bytes = 0;
  signal?.addEventListener('abort', abortAll);
  try {
    for (const object of objects) {
      signal?.throwIfAborted();
      while (started < objects.length && downloads.length < OBJECTS_MAX && bytes < BYTES_MAX) {
        const next = objects[started++] as ListedObject;
        const controller = new AbortController();
        const body = download(store.read(next.name, controller.signal));
        body.catch(() => undefined);
        downloads.push({ body, abort: () => controller.abort(signal?.reason) });
        bytes += next.bytes;
      }
      const sealed = await (downloads[0]?.body as Promise<Uint8Array>);
      downloads.shift();
      bytes -= object.bytes;
      yield [object, sealed];
    }
  } finally {
    signal?.removeEventListener('abort', abortAll);
    abortAll();
  }
}

async function download(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return Buffer.concat(chunks);
}
