/**
 * `conclavectl import FILE`: writes the keys of an export.
 *
 * The input is validated completely first, so a damaged or truncated one changes nothing. Only keys
 * that differ are written, so running the command again resumes an interrupted import.
 */
import { encodeUtf8, escapeBytes, formatCount, prefixRangeEnd } from '@conclave/base';
import {
  type ImportEntry,
  type ImportFileSummary,
  type ImportRules,
  Importer,
  type PrefixMapping,
  beginsWith,
  bytesFields,
  deleteUnleased,
  mapKey,
  readImportFile,
  safeJson,
  validateImportFile,
} from '@conclave/diff-export';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { RereadableInput } from '../../shared/input/rereadable-input.js';
import { UsageError } from '../../shared/subcommand/errors.js';
import { ALL_KEYS, type KeyRange } from '../../shared/subcommand/key-selection.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import { ProgressBar } from '../../shared/terminal/progress-bar.js';
import { IMPORT } from './flags.js';
import { CONCURRENCY, RetryingImportStore, keysNotIn, readTxnOps } from './import-store.js';

interface ImportOptions {
  readonly path: string;
  readonly renaming: PrefixMapping;
  readonly rules: ImportRules;
  readonly deletesOthers: boolean;
  /** Whether `deletesOthers` may apply to the whole key space. */
  readonly allowsAllKeys: boolean;
  readonly txnOps: number;
}

function readImport(flags: Flags): ImportOptions {
  const [path, more] = flags.words;
  if (path === undefined)
    throw new UsageError('import requires a FILE argument, or - for standard input');
  if (more !== undefined) throw new UsageError(`unexpected argument: ${more}`);
  const txnOps = readTxnOps(flags, 3);
  const destination = flags.given('dest-prefix');
  const deletesOthers = flags.bool('delete-others');
  const allowsAllKeys = flags.bool('all-keys');
  if (allowsAllKeys && !deletesOthers) throw new UsageError('--all-keys requires --delete-others');
  // An unset shell variable must not select every key.
  if (flags.given('prefix') === '')
    throw new UsageError(
      '--prefix must not be empty; to import all keys of the file, omit the flag',
    );
  return {
    path,
    deletesOthers,
    allowsAllKeys,
    txnOps,
    renaming: {
      prefix: encodeUtf8(flags.text('prefix')),
      destination: destination === undefined ? null : encodeUtf8(destination),
    },
    rules: { onlyAbsent: flags.bool('only-absent'), dryRun: flags.bool('dry-run') },
  };
}

export const importCommand = nativeCommand(IMPORT, async (context) => {
  const options = readImport(context.flags);
  const input = new RereadableInput(options.path);
  await importKeys(context, input, options).finally(() => input.close());
});

async function importKeys(
  { endpoints, isJson, out, err }: NativeContext,
  input: RereadableInput,
  { renaming, rules, deletesOthers, allowsAllKeys, txnOps }: ImportOptions,
): Promise<void> {
  const facts = await fileFacts(input, renaming);
  const others = deletesOthers ? rangeOfFile(facts, renaming) : null;
  if (others === ALL_KEYS && !allowsAllKeys) {
    throw new UsageError(
      '--delete-others has an empty prefix, so it would delete every key of the cluster that is not ' +
        'in the file; to do that, add --all-keys',
    );
  }
  const bar = new ProgressBar('importing', process.stderr.isTTY ? err : null);
  const report = (change: 'put' | 'delete', key: Uint8Array): void => {
    if (!rules.dryRun) return;
    const text = isJson
      ? safeJson({ change, ...bytesFields('key', key) })
      : `would ${change} ${escapeBytes(key)}`;
    out.line(text);
  };
  const store = new RetryingImportStore(endpoints);
  const limits = { txnOps, concurrency: CONCURRENCY };
  const importer = new Importer(store, rules, limits, (key) => report('put', key));
  let [deleted, leasedOthers] = [0, 0];
  const currentCounts = (): ImportCounts => {
    const { written, left, leased } = importer.counts;
    return { written, left, leased: leased + leasedOthers, deleted };
  };
  try {
    for await (const entry of entriesOf(input, renaming)) {
      await importer.add(entry);
      bar.show(entry.bytesRead, facts.bytes);
    }
    await importer.flush();
    const isEmpty = Object.values(importer.counts).every((count) => count === 0);
    if (others !== null) {
      const retained = entriesOf(input, renaming);
      for await (const keys of keysNotIn(endpoints, { range: others, retained }, txnOps - 1)) {
        const unleased = await deleteUnleased(store, keys, rules);
        for (const key of unleased) report('delete', key);
        deleted += unleased.length;
        leasedOthers += keys.length - unleased.length;
      }
    }
    bar.end();
    if (isEmpty) {
      const filter = renaming.prefix.length === 0 ? '' : ' that match --prefix';
      err.print(`Warning: the input contains no keys${filter}`);
    }
    const counts = currentCounts();
    out.line(isJson ? JSON.stringify(counts) : countsText(counts, rules));
  } catch (error) {
    await importer.settle();
    bar.end();
    const done = currentCounts();
    if (!rules.dryRun && done.written + done.deleted > 0)
      err.print(`The import stopped: ${countsText(done, rules)}`);
    throw error;
  } finally {
    bar.end();
    out.flush();
  }
}

interface ImportCounts {
  readonly written: number;
  readonly left: number;
  readonly leased: number;
  readonly deleted: number;
}

function countsText({ written, left, leased, deleted }: ImportCounts, rules: ImportRules): string {
  const parts = [
    `${formatCount(written, 'key')} ${rules.dryRun ? 'would be written' : 'written'}`,
    `${formatCount(left)} ${rules.onlyAbsent ? 'already present' : 'unchanged'}`,
    ...(deleted === 0
      ? []
      : [`${formatCount(deleted)} ${rules.dryRun ? 'would be deleted' : 'deleted'}`]),
    ...(leased === 0 ? [] : [`${formatCount(leased)} with a lease skipped`]),
  ];
  return parts.join(', ') + (rules.dryRun ? ' (dry run)' : '');
}

/**
 * Returns the range that the file covers, after renaming. Throws if the file does not determine it.
 */
export function rangeOfFile(facts: ImportFileSummary, renaming: PrefixMapping): KeyRange {
  const error = (reason: string): Error =>
    new Error(`--delete-others: ${reason}. Nothing was changed`);
  const exported = facts.head?.prefix ?? null;
  if (exported === null)
    throw error(
      'the file has no header line with a prefix; create it with conclavectl export --prefix',
    );
  if (!facts.isSorted) throw error('the keys in the file are not sorted');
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

export function fileFacts(
  input: RereadableInput,
  renaming: PrefixMapping,
): Promise<ImportFileSummary> {
  return validateImportFile(input.name, input.chunks(), (entry) => newName(entry, renaming));
}

/** Yields the selected keys under their new names. */
export async function* entriesOf(
  input: RereadableInput,
  renaming: PrefixMapping,
): AsyncGenerator<ImportEntry, void> {
  for await (const entry of readImportFile(input.name, input.chunks())) {
    const key = newName(entry, renaming);
    if (key !== null) yield key === entry.key ? entry : { ...entry, key };
  }
}

/** Returns null if the key is not selected. Throws if the name is invalid. */
function newName({ key, line }: ImportEntry, renaming: PrefixMapping): Uint8Array | null {
  const name = mapKey(key, renaming);
  if (name?.length !== 0) return name;
  throw new Error(`line ${line}: removing --prefix from ${escapeBytes(key)} leaves an empty key`);
}
