import { FileStore } from './file-store.js';
import type { ObjectStore } from './object-store.js';
import { S3Store } from './s3-store.js';
import { parseStoreUrl } from './store-url.js';

/** Throws if the URL is invalid. It does not contact the store. */
export function openObjectStore(url: string): ObjectStore {
  const location = parseStoreUrl(url);
  return location.type === 'file' ? new FileStore(location) : new S3Store(location);
}

export async function withStore<T>(
  url: string,
  use: (store: ObjectStore) => Promise<T>,
): Promise<T> {
  const store = openObjectStore(url);
  return use(store).finally(() => store.close());
}
