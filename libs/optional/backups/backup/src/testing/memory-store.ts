import {
  type ListOptions,
  ObjectError,
  type ObjectStore,
  type StoredObject,
  byName,
} from '../store/object-store.js';

/** An object store for unit tests, which may inspect and change `objects`. */
export class MemoryStore implements ObjectStore {
  readonly url = 'memory://test';
  readonly objects = new Map<string, Uint8Array>();

  async create(name: string, body: Uint8Array): Promise<boolean> {
    if (this.objects.has(name)) return false;
    this.objects.set(name, Buffer.from(body));
    return true;
  }

  async replace(name: string, body: Uint8Array): Promise<void> {
    this.objects.set(name, body);
  }

  async *read(name: string, _signal?: AbortSignal, offset = 0): AsyncIterable<Uint8Array> {
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw new ObjectError(name, 'missing');
    yield bytes.subarray(offset);
  }

  async list(prefix: string, { after = '', limit }: ListOptions = {}): Promise<StoredObject[]> {
    return [...this.objects]
      .filter(([name]) => name.startsWith(prefix) && name > after)
      .map(([name, { length }]) => ({ name, bytes: length, modifiedMs: 0 }))
      .sort(byName)
      .slice(0, limit);
  }

  async delete(name: string): Promise<void> {
    this.objects.delete(name);
  }

  close(): void {}
}
