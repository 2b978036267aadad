/** Access to the objects of an archive. */
import {
  ARCHIVE_MARKER,
  ARCHIVE_DEFAULTS,
  type ArchivePoint,
  type ArchiveStore,
  type ReadContext,
  type Steps,
  type StoreDone,
  TIMELINES_PREFIX,
  TaskSlot,
  type TimelineName,
  decodeMarker,
  findTimelines,
  timelinePrefix,
} from '@conclave/archive';
import { type BackupKey, readBackupKey } from '../store/backup-key.js';
import {
  type ListOptions,
  ObjectError,
  type ObjectErrorCode,
  type ObjectStore,
  type StoredObject,
} from '../store/object-store.js';
import { openObject, openStream, readObject } from '../store/envelope.js';
import { openObjectStore } from '../store/open-store.js';

export interface ArchiveSource {
  readonly url: string;
  readonly keyFile: string | null;
  /** Restricts all operations to the timeline with this number or ID. */
  readonly timeline?: number | string;
  /** The branch to restore, 1 or 2, if two clusters have uploaded to the timeline. */
  readonly branch?: number;
  /** Uses the smallest buffers and caches, at the cost of speed. */
  readonly savesMemory?: boolean;
  /** Stops all operations, which then throw the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives a line for each problem that does not stop an operation. */
  readonly warn?: (text: string) => void;
}

/** Each request listens to the signal, and Node.js warns about more than 10 listeners. */
const DELETES_MAX = 8;

type TaskContext = ReadContext & { readonly store: Pick<ArchiveStore, 'delete'> };

/** Returns an error message for invalid input. */
type Decoder<T> = (bytes: Uint8Array) => T | string;

export class ArchiveReader {
  readonly source: ArchiveSource;
  readonly #store: ObjectStore;
  readonly #key: BackupKey | null;
  /** The stored sizes of the objects that were listed. */
  readonly #sizes = new Map<string, number>();
  #timelines: readonly TimelineName[] = [];
  #allTimelines: readonly TimelineName[] = [];
  #markerProblem: ArchiveProblem | null = null;
  #id = 0n;

  private constructor(source: ArchiveSource) {
    this.source = source;
    this.#key = source.keyFile === null ? null : readBackupKey(source.keyFile);
    this.#store = openObjectStore(source.url);
  }

  /** Checks the key and the format. If there is no archive at the URL, the reader has no timelines. */
  static async open(source: ArchiveSource): Promise<ArchiveReader> {
    const archive = new ArchiveReader(source);
    try {
      await archive.#readMarker();
      await archive.#findTimelines();
      return archive;
    } catch (error) {
      archive.close();
      throw error;
    }
  }

  get url(): string {
    return this.#store.url;
  }

  /** Oldest first. */
  get timelines(): readonly TimelineName[] {
    return this.#timelines;
  }

  /** Returns the value of `--timeline` for a timeline. Two that start at once can have one number. */
  selectorOf({ number, id }: TimelineName): number | string {
    return this.#allTimelines.some((one) => one.number === number && one.id !== id) ? id : number;
  }

  /** Runs a task of the archive package. Damaged objects read as missing. */
  run<T>(task: (context: TaskContext) => Steps<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      // A failed request abandons the task, so that the caller receives the original error.
      const respond = <R>(request: Promise<R>, done: StoreDone<R>): void =>
        void request.then((value) => done(null, value)).catch(reject);
      const store: TaskContext['store'] = {
        read: (name, done) => respond(this.#readIfIntact(name), done),
        list: (prefix, after, limit, done) => respond(this.list(prefix, { after, limit }), done),
        delete: (names, done) => respond(this.#delete(names), done),
      };
      function* steps() {
        resolve(yield* task({ store, options: ARCHIVE_DEFAULTS, confirmsListings: true }));
      }
      new TaskSlot().start(steps(), (failure) => failure && reject(failure));
    });
  }

  /** A restore does not need the marker, but a cluster that uploads to the archive does. */
  get markerProblem(): ArchiveProblem | null {
    return this.#markerProblem;
  }

  /** 0n if the marker is missing or damaged. */
  get id(): bigint {
    return this.#id;
  }

  async list(prefix: string, options: Omit<ListOptions, 'signal'> = {}): Promise<string[]> {
    const { signal } = this.source;
    const objects = await this.#store.list(prefix, { ...options, ...(signal && { signal }) });
    for (const { name, bytes } of objects) this.#sizes.set(name, bytes);
    return objects.map(({ name }) => name);
  }

  /** Returns the total stored size of objects that were listed. */
  bytesOf(names: readonly string[]): number {
    return names.reduce((sum, name) => sum + (this.#sizes.get(name) ?? 0), 0);
  }

  /** Like `bytesOf`, but frees the memory of the entry. */
  takeBytesOf(name: string): number {
    const bytes = this.bytesOf([name]);
    this.#sizes.delete(name);
    return bytes;
  }

  /** Throws `ObjectError` or `StoreError`. */
  async read<T>(name: string, decode: Decoder<T>): Promise<T> {
    return decoded(
      name,
      decode(await readObject(this.#store, name, this.#key, this.source.signal)),
    );
  }

  /** Like `read`, for objects that were listed. It downloads ahead. */
  async *readAll<T>(
    names: readonly string[],
    decode: Decoder<T>,
  ): AsyncIterable<readonly [name: string, value: T]> {
    const objects = names.map((name) => ({ name, bytes: this.bytesOf([name]) }));
    for await (const [{ name }, sealed] of prefetch(this.#store, objects, this.source)) {
      yield [name, decoded(name, decode(await openObject(name, sealed, this.#key)))];
    }
  }

  /** Yields an object's data in frames of at most 1 MiB. Throws `ObjectError` or `StoreError`. */
  stream(name: string): AsyncIterable<Uint8Array> {
    return openStream(name, this.#store.read(name, this.source.signal), this.#key);
  }

  close(): void {
    this.#store.close();
  }

  async #readMarker(): Promise<void> {
    let bytes: Uint8Array;
    try {
      bytes = await this.read(ARCHIVE_MARKER, (all) => all);
    } catch (error) {
      const problem = problemOf(objectErrorOf(error));
      if (!isDamage(problem)) throw error;
      this.#markerProblem = problem;
      return;
    }
    const marker = decodeMarker(bytes);
    if (typeof marker === 'string') throw new Error(`cannot read ${this.url}: ${marker}`);
    this.#id = BigInt(`0x${marker.id}`);
  }

  async #findTimelines(): Promise<void> {
    const { recorded, unrecorded } = await this.run(findTimelines);
    const all = (this.#allTimelines = [...recorded, ...unrecorded]);
    const { timeline: selector } = this.source;
    if (selector === undefined) {
      this.#timelines = recorded;
      const lost = unrecorded.at(-1);
      if (lost === undefined) return;
      const record = `${TIMELINES_PREFIX}${timelinePrefix(lost).slice(0, -1)}-*`;
      const choices = all.map((one) => `--timeline ${this.selectorOf(one)}`).join(' or ');
      const advice = `choose ${choices}, or delete the timeline with conclavectl backup expire`;
      throw new ObjectError(record, 'missing', advice);
    }
    this.#timelines = all.filter(({ number, id }) => number === selector || id === selector);
    if (this.#timelines.length === 1 || all.length === 0) return;
    const problem = this.#timelines.length === 0 ? 'no timeline' : 'more than one timeline';
    const selectors = all.map((one) => this.selectorOf(one)).join(', ');
    throw new Error(`${this.url} has ${problem} ${selector}; its timelines are ${selectors}`);
  }

  async #readIfIntact(name: string): Promise<Uint8Array | null> {
    try {
      return await this.read(name, (bytes) => bytes);
    } catch (error) {
      if (isDamage(problemOf(objectErrorOf(error)))) return null;
      throw error;
    }
  }

  async #delete(names: readonly string[]): Promise<void> {
    for (let at = 0; at < names.length; at += DELETES_MAX) {
      const batch = names.slice(at, at + DELETES_MAX);
      await Promise.all(batch.map((name) => this.#store.delete(name, this.source.signal)));
    }
  }
}

/** Opens an archive for the duration of `use`. Throws if there is none at the URL. */
export async function withArchive<T>(
  source: ArchiveSource,
  use: (archive: ArchiveReader) => Promise<T>,
): Promise<T> {
  const archive = await ArchiveReader.open(source);
  try {
    if (archive.timelines.length === 0) {
      throw new Error(`there is no backup at ${archive.url}; use the --backup-url of the members`);
    }
    return await use(archive);
  } finally {
    archive.close();
  }
}

/** Throws `ObjectError` if `value` is the error message of a decoder. */
export function decoded<T>(name: string, value: T | string): T {
  if (typeof value === 'string') throw new ObjectError(name, 'damaged', value);
  return value;
}

// Downloads objects ahead of their consumer. A restore reads many small objects, so latency dominates.

const OBJECTS_MAX = 32;
const BYTES_MAX = 32 * 1024 * 1024;
const SMALL_BYTES_MAX = 1024 * 1024;

export type ListedObject = Pick<StoredObject, 'name' | 'bytes'>;

/** Yields each object's name and bytes, in order. A failure is thrown when its object is reached. */
export async function* prefetch(
  store: ObjectStore,
  objects: readonly ListedObject[],
  { signal, savesMemory }: ArchiveSource,
): AsyncIterable<readonly [object: ListedObject, sealed: Uint8Array]> {
  const downloads: { readonly body: Promise<Uint8Array>; readonly abort: () => void }[] = [];
  const abortAll = (): void => downloads.forEach(({ abort }) => abort());
  const bytesMax = savesMemory === true ? SMALL_BYTES_MAX : BYTES_MAX;
  let started = 0;
  let bytes = 0;
  signal?.addEventListener('abort', abortAll);
  try {
    for (const object of objects) {
      signal?.throwIfAborted();
      while (started < objects.length && downloads.length < OBJECTS_MAX && bytes < bytesMax) {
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

// Describes the objects that keep a point from being restored.

export interface ArchiveProblem {
  readonly object: string;
  readonly code: ObjectErrorCode;
  readonly message: string;
}

export function problemOf({ object, code, message }: ObjectError): ArchiveProblem {
  return { object, code, message };
}

/** False if the object is intact, but needs another key or a newer release. */
export function isDamage({ code }: ArchiveProblem): boolean {
  return code === 'missing' || code === 'truncated' || code === 'damaged';
}

/** Returns an `ObjectError`, and throws any other error. */
export function objectErrorOf(error: unknown): ObjectError {
  if (error instanceof ObjectError) return error;
  throw error;
}

export class RestoreError extends Error {
  readonly problem: ArchiveProblem;
  /** The last point before the target that does not need the object. */
  readonly lastPoint: ArchivePoint | null;

  constructor(problem: ArchiveProblem, lastPoint: ArchivePoint | null, timeline: number | string) {
    const advice =
      lastPoint === null
        ? `No earlier point of timeline ${timeline} can be restored`
        : `The last point before it that can be restored is ${pointText(lastPoint)}; ` +
          `use --timeline ${timeline} --to-revision ${lastPoint.revision}`;
    super(`${problem.message}. ${advice}`);
    this.problem = problem;
    this.lastPoint = lastPoint;
  }
}

export function pointText({ revision, timeMs }: Pick<ArchivePoint, 'revision' | 'timeMs'>): string {
  return `revision ${revision} (${new Date(timeMs).toISOString()})`;
}
