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
  readonly signal?: AbortSignal;
}

/**
 * Immutable objects under one URL. Names are relative to the URL and separated by `/`. Every request
 * has a timeout. Methods throw `StoreError`, or the signal's reason if they are aborted.
 */
export interface ObjectStore {
  readonly url: string;
  /**
   * Creates an object atomically and durably. Returns false if the name exists, which can be the result
   * of an earlier call that reported an error.
   */
  create(name: string, body: ObjectBody, signal?: AbortSignal): Promise<boolean>;
  /** Throws `ObjectError` if the object does not exist. */
  read(name: string, signal?: AbortSignal): AsyncIterable<Uint8Array>;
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
}

export function byName(a: StoredObject, b: StoredObject): number {
  return a.name < b.name ? -1 : 1;
}
