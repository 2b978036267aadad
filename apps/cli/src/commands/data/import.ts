/**
 * `conclavectl import FILE`: writes the keys of an export.
 *
 * A file is validated completely first, so a damaged or truncated one changes nothing. Only keys
 * that differ are written, so running the command again resumes an interrupted import.
 */
import { createReadStream } from 'node:fs';
import { encodeUtf8, escapeBytes, formatCount, prefixRangeEnd } from '@conclave/base';
import {
  type ImportEntry,
  type ImportFileSummary,
  type ImportRules,
  Importer,
  type PrefixMapping,
  beginsWith,
  bytesFields,
  mapKey,
  readImportFile,
  safeJson,
  validateImportFile,
} from '@conclave/diff-export';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { UsageError, describeFileError } from '../../shared/subcommand/errors.js';
import { ALL_KEYS, type KeyRange } from '../../shared/subcommand/key-selection.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import { ProgressBar } from '../../shared/terminal/progress-bar.js';
import { IMPORT } from './flags.js';
import { RetryingImportStore, keysNotIn, readTxnOps } from './import-store.js';

interface ImportOptions {
  /** Null means standard input. */
  readonly path: string | null;
  readonly renaming: PrefixMapping;
  readonly rules: ImportRules;
  readonly deletesOthers: boolean;
  readonly txnOps: number;
}

/** The number of transactions in flight. */
const CONCURRENCY = 4;

function readImport(flags: Flags): ImportOptions {
  const [path, more] = flags.words;
  if (path === undefined)
    throw new UsageError('import requires a FILE argument, or - for standard input');
  if (more !== undefined) throw new UsageError(`unexpected argument: ${more}`);
  const txnOps = readTxnOps(flags);
  const destination = flags.given('dest-prefix');
  const deletesOthers = flags.bool('delete-others');
  if (deletesOthers && path === '-') {
    throw new UsageError('--delete-others requires a FILE; it cannot be used with standard input');
  }
  return {
    path: path === '-' ? null : path,
    deletesOthers,
    txnOps,
    renaming: {
      prefix: encodeUtf8(flags.text('prefix')),
      destination: destination === undefined ? null : encodeUtf8(destination),
    },
    rules: { onlyAbsent: flags.bool('only-absent'), dryRun: flags.bool('dry-run') },
  };
}

export const importCommand = nativeCommand(IMPORT, async (context) => {
  const { endpoints, isJson, out, err } = context;
  const { path, renaming, rules, deletesOthers, txnOps } = readImport(context.flags);
  const facts = path === null ? null : await fileFacts(path);
  const others = deletesOthers ? rangeOfFile(facts, renaming) : null;
  const bar = new ProgressBar('importing', process.stderr.isTTY && facts !== null ? err : null);
  const report = (change: 'put' | 'delete', key: Uint8Array): void => {
    if (!rules.dryRun) return;
    const text = isJson
      ? safeJson({ change, ...bytesFields('key', key) })
      : `would ${change} ${escapeBytes(key)}`;
    out.line(text);
  };
  try {
    const width = facts?.isSorted === true ? CONCURRENCY : 1;
    const store = new RetryingImportStore(endpoints);
    const importer = new Importer(store, rules, { txnOps, concurrency: width }, (key) =>
      report('put', key),
    );
    for await (const entry of entriesOf(path, renaming)) {
      await importer.add(entry);
      bar.show(entry.bytesRead, facts?.bytes ?? 0);
    }
    await importer.flush();
    let deleted = 0;
    if (others !== null) {
      const retained = entriesOf(path, renaming);
      for await (const keys of keysNotIn(endpoints, { range: others, retained }, txnOps)) {
        if (!rules.dryRun) await store.delete(keys);
        for (const key of keys) report('delete', key);
        deleted += keys.length;
      }
    }
    bar.end();
    if (importer.counts.written + importer.counts.left === 0) {
      const filter = renaming.prefix.length === 0 ? '' : ' that match --prefix';
      err.print(`Warning: the input contains no keys${filter}`);
    }
    const counts = { ...importer.counts, deleted };
    out.line(isJson ? JSON.stringify(counts) : countsText(counts, rules));
  } finally {
    bar.end();
    out.flush();
  }
});

interface ImportCounts {
  readonly written: number;
  readonly left: number;
  readonly deleted: number;
}

function countsText({ written, left, deleted }: ImportCounts, rules: ImportRules): string {
  const parts = [
    `${formatCount(written, 'key')} ${rules.dryRun ? 'would be written' : 'written'}`,
    `${formatCount(left)} ${rules.onlyAbsent ? 'already present' : 'unchanged'}`,
    ...(deleted === 0
      ? []
      : [`${formatCount(deleted)} ${rules.dryRun ? 'would be deleted' : 'deleted'}`]),
  ];
  return parts.join(', ') + (rules.dryRun ? ' (dry run)' : '');
}

/**
 * Returns the range that the file covers, after renaming. Throws if the file does not determine it.
 */
export function rangeOfFile(facts: ImportFileSummary | null, renaming: PrefixMapping): KeyRange {
  const error = (reason: string): Error =>
    new Error(`--delete-others: ${reason}. Nothing was changed`);
  const exported = facts?.head?.prefix ?? null;
  if (exported === null)
    throw error(
      'the file has no header line with a prefix; create it with conclavectl export --prefix',
    );
  if (facts?.isSorted !== true) throw error('the keys in the file are not sorted');
  const { prefix } = renaming;
  // Use the longer of the two prefixes.
  const common = beginsWith(exported, prefix)
    ? exported
    : beginsWith(prefix, exported)
      ? prefix
      : null;
  if (common === null) throw error('--prefix does not overlap the prefix of the file');
  const key = mapKey(common, renaming) ?? common;
  return key.length === 0 ? ALL_KEYS : { key, rangeEnd: prefixRangeEnd(key) };
}

// The input of `import`. A file is read twice: first to validate it, so that a damaged or truncated
// file changes nothing, and then to write its keys. Standard input can be read only once.

const CHUNK_BYTES = 256 * 1024;

export function fileFacts(path: string): Promise<ImportFileSummary> {
  return validateImportFile(path, chunksOf(path));
}

/** Yields the selected keys under their new names. A null `path` means standard input. */
export async function* entriesOf(
  path: string | null,
  renaming: PrefixMapping,
): AsyncGenerator<ImportEntry, void> {
  const chunks = path === null ? process.stdin : chunksOf(path);
  for await (const entry of readImportFile(path ?? 'standard input', chunks)) {
    const key = mapKey(entry.key, renaming);
    if (key === null) continue;
    if (key.length === 0) {
      const name = escapeBytes(entry.key);
      throw new Error(`line ${entry.line}: removing --prefix from ${name} leaves an empty key`);
    }
    yield { ...entry, key };
  }
}

async function* chunksOf(path: string): AsyncGenerator<Uint8Array, void> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    throw new Error(describeFileError(error), { cause: error });
  }
}
