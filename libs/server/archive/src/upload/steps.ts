/** The operations that the uploader's tasks share. */
import { EMPTY_BYTES, type Index } from '@conclave/base';
import { type Entry, EntryType, RequestField, requestFieldOf } from '@conclave/wire';
import { encodeRecord } from '../format/records.js';
import type { UploadContext } from './ports.js';
import { type Steps, wait } from './task.js';

/** Bounds the time for which decoding one read of the log blocks the event loop. */
const SLICE_BYTES = 128 * 1024;

export function sleep(context: UploadContext, ms: number): Steps {
  return wait((done) => context.replica().after(ms, () => done(null)));
}

export function createRecord({ store }: UploadContext, name: string, fields: object): Steps {
  return wait((done) => store.create(name, [encodeRecord(fields)], done));
}

export function readObject({ store }: UploadContext, name: string): Steps<Uint8Array | null> {
  return wait<Uint8Array | null>((done) => store.read(name, done));
}

/** Returns the next names after `after`. A page shorter than `pageSize` is the last one. */
export function listPage(
  { store, options }: UploadContext,
  prefix: string,
  after: string,
): Steps<readonly string[]> {
  return wait<readonly string[]>((done) => store.list(prefix, after, options.pageSize, done));
}

export function* listAll(context: UploadContext, prefix: string): Steps<string[]> {
  const names: string[] = [];
  for (;;) {
    const page = yield* listPage(context, prefix, names.at(-1) ?? '');
    names.push(...page);
    if (page.length < context.options.pageSize) return names;
  }
}

/**
 * Returns the index up to which the durable log is known to hold committed entries. Entries can be
 * applied before they are durable, and until then the disk may hold others at their indexes.
 */
export function committedInLog({ machine, log }: UploadContext): Index {
  const index = Math.min(machine.appliedIndex, log.lastIndex);
  return log.term(index) === machine.appliedTerm ? index : 0;
}

/** Reads the first entries from `first` to `last`, as they are archived. Empty if they were cut. */
export function* readEntries({ log }: UploadContext, first: Index, last: Index): Steps<Entry[]> {
  const entries = yield* wait<readonly Entry[]>((done) =>
    log.read(first, last + 1, SLICE_BYTES, (failure, read) => done(failure?.message ?? null, read)),
  );
  return entries.map(withoutToken);
}

/** A login changes no replicated state, and its entry holds a token that may still be valid. */
function withoutToken(entry: Entry): Entry {
  const isLogin =
    entry.type === EntryType.NORMAL && requestFieldOf(entry.data) === RequestField.AUTHENTICATE;
  return isLogin ? { ...entry, data: EMPTY_BYTES } : entry;
}
