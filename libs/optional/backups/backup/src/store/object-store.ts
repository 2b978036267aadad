/** The interface of an object store, and its errors. */
import { escapeText } from '@conclave/base';

export type ObjectBody = Uint8Array | AsyncIterable<Uint8Array>;

export interface StoredObject {
  readonly name: string;
  readonly bytes: number;
  readonly modifiedMs: number;
}

export interface ListOptions {
  /** Only names that sort after this one are returned. */
  readonly after?: string;
  /** Only the first so many names are returned. */
  readonly limit?: number;
  /** The number of names per request, for stores that list in pages. */
  readonly pageSize?: number;
  readonly signal?: AbortSignal;
}

/**
 * Immutable objects under one URL. Names are relative to the URL and separated by `/`. Every request
 * has a timeout. Methods throw `StoreError`, or the signal's reason if they are aborted.
 */
export interface ObjectStore {
  readonly url: string;
  /** True once the store has reported that it retains an object that was deleted. */
  readonly keepsVersions?: boolean;
  /**
   * Creates an object atomically and durably. Returns false if the name exists, which can be the result
   * of an earlier call that reported an error.
   */
  create(name: string, body: Uint8Array, signal?: AbortSignal): Promise<boolean>;
  /** Replaces an object atomically, with one that has the same content once it is decrypted. */
  replace(name: string, body: Uint8Array, signal?: AbortSignal): Promise<void>;
  /** Yields the bytes from `offset`. Throws `ObjectError` if the object does not exist. */
  read(name: string, signal?: AbortSignal, offset?: number): AsyncIterable<Uint8Array>;
  /** Returns the objects whose names start with `prefix`, at any depth, sorted by name. */
  list(prefix: string, options?: ListOptions): Promise<StoredObject[]>;
  /** Succeeds if the object does not exist. */
  delete(name: string, signal?: AbortSignal): Promise<void>;
  close(): void;
}

/** The store is unreachable, too slow, or rejected a request. The objects may be intact. */
export class StoreError extends Error {
  constructor(action: string, url: string, reason: string, cause?: unknown) {
    super(escapeText(`cannot ${action} ${url}: ${reason}`), { cause });
  }
}

const PROBLEMS = {
  missing: 'is missing',
  truncated: 'is truncated',
  damaged: 'is damaged or was altered',
  'wrong-key': 'was encrypted with a different key; check --backup-key-file',
  'key-required': 'is encrypted; specify its key with --backup-key-file',
  'not-encrypted':
    'is not encrypted, so it cannot be authenticated; omit --backup-key-file to read it',
  'newer-format': 'was written by a newer release of Conclave; use that release to read it',
} as const;

export type ObjectErrorCode = keyof typeof PROBLEMS;

/** One object cannot be used. Retrying does not help. */
export class ObjectError extends Error {
  readonly object: string;
  readonly code: ObjectErrorCode;

  constructor(object: string, code: ObjectErrorCode, detail?: string) {
    const suffix = detail === undefined ? '' : ` (${detail})`;
    super(escapeText(`backup object "${object}" ${PROBLEMS[code]}${suffix}`));
    this.object = object;
    this.code = code;
  }

  /** The object may be intact, and needs another key or none. */
  get isKeyMismatch(): boolean {
    return ['wrong-key', 'key-required', 'not-encrypted'].includes(this.code);
  }
}

export function byName(a: StoredObject, b: StoredObject): number {
  return a.name < b.name ? -1 : 1;
}

/** Reads a body in blocks of a chosen size. Blocks are copies, so the source may reuse its buffer. */
export class ByteReader {
  readonly #source: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  #pending: Uint8Array = new Uint8Array(0);

  constructor(body: ObjectBody) {
    this.#source = body instanceof Uint8Array ? [body].values() : body[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#pending.length === 0) {
      const next = await this.#source.next();
      if (next.done === true) return true;
      this.#pending = next.value;
    }
    return false;
  }

  /** Returns fewer than `bytes` bytes only at the end of the body. */
  async read(bytes: number): Promise<Buffer> {
    const block = Buffer.allocUnsafe(bytes);
    let used = 0;
    while (used < bytes && !(await this.isAtEnd())) {
      const chunk = this.#pending.subarray(0, bytes - used);
      block.set(chunk, used);
      used += chunk.length;
      this.#pending = this.#pending.subarray(chunk.length);
    }
    return block.subarray(0, used);
  }

  /** Releases the source, for example the connection of an unfinished download. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }
}

/**
 * Rejects if `run` takes longer than `timeoutMs` or `signal` is aborted, even if `run` ignores the signal
 * that it receives, as a call to an unresponsive network file system does.
 */
export async function withTimeout<T>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const controller = new AbortController();
  const aborted = new Promise<never>((_, reject) => {
    controller.signal.addEventListener('abort', () => reject(controller.signal.reason as Error));
  });
  const abort = (): void => controller.abort(signal?.reason);
  const expire = (): void =>
    controller.abort(new Error(`no response within ${Math.round(timeoutMs / 1000)} s`));
  const timer = setTimeout(expire, timeoutMs);
  signal?.addEventListener('abort', abort);
  try {
    return await Promise.race([aborted, run(controller.signal)]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  }
}
