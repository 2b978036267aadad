/**
 * `conclavectl rollback PREFIX --to-revision N | --to-time T`: previews the changes that return a
 * prefix to an earlier state, and writes exactly those after a confirmation.
 *
 * Standard output has one entry per key and the final counts. Everything else goes to standard error.
 */
import { escapeBytes, escapeText, formatCount, hexId, shellWord } from '@conclave/base';
import {
  type PlannedChange,
  type RollbackStep,
  type RollbackStore,
  SKIP_REASON_TEXTS,
  type SkipReason,
  applyRollback,
  bytesFields,
  kubernetesFormat,
  leaseToUndo,
  planRollback,
  safeJson,
  stepOf,
} from '@conclave/diff-export';
import { EtcdError } from '@conclave/wire';
import { failureText } from '../../shared/subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { readLine } from '../../shared/terminal/standard-input.js';
import { changeJson, changeText, diffStyle } from '../data/change-text.js';
import { CONCURRENCY, RetryingImportStore } from '../data/import-store.js';
import { CompactedError, keysOf, newestRevision } from '../data/key-pages.js';
import { ROLLBACK } from './flags.js';
import { type EarlierState, withEarlierState } from './earlier-state.js';
import { PlanFile } from './plan-file.js';
import { type RollbackOptions, readRollbackOptions } from './rollback-options.js';

/** Some keys changed after the preview and were not rolled back. */
const EXIT_CONFLICTS = 3;
/** The undo command names at most this many leases, and otherwise applies to all. */
const UNDO_LEASES_MAX = 100;

interface Counts {
  restored: number;
  deleted: number;
  skipped: number;
  conflicts: number;
}

interface Preview {
  readonly source: EarlierState['source'];
  readonly targetRevision: number;
  /** The revision that was compared with the target. */
  readonly revision: number;
  readonly counts: Readonly<Counts>;
}

export const rollbackCommand = nativeCommand(ROLLBACK, async (context) => {
  const options = readRollbackOptions(context.flags);
  const rollback = new Rollback(context, options);
  try {
    return await rollback.run();
  } catch (error) {
    if (!(error instanceof Error) || error.message !== EtcdError.PERMISSION_DENIED) throw error;
    const keys = options.prefix === '' ? 'all keys' : `the prefix ${escapeText(options.prefix)}`;
    throw new Error(`${error.message}: the preview requires read permission for ${keys}`, {
      cause: error,
    });
  } finally {
    rollback.close();
  }
});

class Rollback {
  readonly #context: NativeContext;
  readonly #options: RollbackOptions;
  readonly #store: RollbackStore;
  readonly #plan = new PlanFile();
  readonly #undoLeases = new Set<bigint>();

  constructor(context: NativeContext, options: RollbackOptions) {
    this.#context = context;
    this.#options = options;
    this.#store = new RetryingImportStore(context.endpoints);
  }

  async run(): Promise<number> {
    const { flags, err } = this.#context;
    const preview = await withEarlierState(this.#context, this.#options, (state) =>
      this.#preview(state),
    );
    if (flags.bool('dry-run') || this.#plan.count === 0) {
      this.#printSummary(preview, preview.counts);
      return 0;
    }
    if (!flags.bool('yes')) this.#confirm(preview);
    // This is printed first, because the command may be interrupted.
    err.print(`To undo: ${this.#undoCommand(preview)}`);
    const counts = await this.#apply(preview);
    this.#printSummary(preview, counts);
    if (counts.conflicts === 0) return 0;
    err.print('Warning: the undo command would also revert the keys that were kept.');
    return EXIT_CONFLICTS;
  }

  close(): void {
    this.#context.out.flush();
    this.#plan.close();
  }

  #undoCommand({ revision }: Preview): string {
    const { prefix } = this.#options;
    const words = [
      prefix === '' ? '--all-keys' : escapeText(shellWord(prefix)),
      '--to-revision',
      revision,
    ];
    const leases = this.#undoLeases;
    const listed = leases.size > UNDO_LEASES_MAX ? 'all' : [...leases].map(hexId).join();
    if (listed !== '') words.push('--delete-leased', listed);
    const txnOps = this.#context.flags.given('max-txn-ops');
    if (txnOps !== undefined) words.push('--max-txn-ops', this.#options.txnOps);
    return `conclavectl rollback ${words.join(' ')}`;
  }

  async #preview({ source, revision: targetRevision, kvs }: EarlierState): Promise<Preview> {
    const { endpoints, out } = this.#context;
    const { range, rules } = this.#options;
    const revision = await newestRevision(endpoints, range);
    const states = {
      current: keysOf(endpoints, range, { revision, keysOnly: false }),
      target: kvs,
    };
    const counts = { restored: 0, deleted: 0, skipped: 0, conflicts: 0 };
    try {
      for await (const change of planRollback(this.#store, states, rules)) {
        if (change.skipReason === null) {
          this.#addStep(stepOf(change));
          counts[change.after === null ? 'deleted' : 'restored']++;
          if (!out.gone) out.line(await this.#changeEntry(change));
        } else {
          counts.skipped++;
          out.line(this.#skipEntry(change.key, change.skipReason));
        }
      }
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
      const text = 'the history was compacted during the preview; run the command again';
      throw new Error(`${text}. Nothing was changed`, { cause: error });
    }
    this.#plan.flush();
    out.flush();
    return { source, targetRevision, revision, counts };
  }

  #addStep(step: RollbackStep): void {
    this.#plan.add(step);
    const lease = leaseToUndo(step);
    if (lease !== 0n && this.#undoLeases.size <= UNDO_LEASES_MAX) this.#undoLeases.add(lease);
  }

  #confirm({ counts, targetRevision }: Preview): void {
    const { err } = this.#context;
    err.print(countsText(counts, 'will be '));
    err.text(`Roll back to revision ${targetRevision}? [y/N] `);
    const reply = readLine().trim().toLowerCase();
    if (!process.stdin.isTTY) err.print('');
    if (reply === 'y' || reply === 'yes') return;
    throw new Error('not confirmed; nothing was changed. Use --yes to skip the confirmation');
  }

  async #apply(preview: Preview): Promise<Counts> {
    const { out, err } = this.#context;
    const counts = { ...preview.counts, restored: 0, deleted: 0 };
    const bar = progressBar('rolling back', err, (keys) => formatCount(keys, 'key'));
    const transactions = applyRollback(this.#store, this.#plan, this.#options.txnOps, CONCURRENCY);
    let done = 0;
    try {
      for await (const results of transactions) {
        for (const { key, outcome } of results) {
          if (outcome === 'restored' || outcome === 'deleted') counts[outcome]++;
          else {
            counts[outcome === 'conflict' ? 'conflicts' : 'skipped']++;
            bar.end();
            out.print(this.#skipEntry(key, outcome));
          }
        }
        bar.show((done += results.length), this.#plan.count);
      }
    } catch (error) {
      const progress = `${formatCount(done)} of ${formatCount(this.#plan.count, 'key')}`;
      const text = `the rollback stopped after ${progress}: ${failureText(error)}`;
      const advice = `to continue, run it again with --to-revision ${preview.targetRevision}`;
      throw new Error(`${text}; ${advice}`, { cause: error });
    } finally {
      bar.end();
    }
    return counts;
  }

  async #changeEntry(change: PlannedChange): Promise<string> {
    const { flags, isJson } = this.#context;
    const keysOnly = flags.bool('keys-only');
    const style = diffStyle(this.#context);
    if (!isJson) return changeText(change, keysOnly, style);
    const hasSecret = [change.before, change.after].some(
      (kv) => kv !== null && kubernetesFormat(kv.value)?.isSecret === true,
    );
    return changeJson(change, keysOnly || (hasSecret && !style.showSecrets));
  }

  #skipEntry(key: Uint8Array, reason: SkipReason): string {
    const { isJson, colours } = this.#context;
    if (isJson) return safeJson({ change: 'skipped', ...bytesFields('key', key), reason });
    return `${colours.strong(`skipped ${escapeBytes(key)}`)}: ${SKIP_REASON_TEXTS[reason]}`;
  }

  #printSummary({ source, targetRevision, revision }: Preview, counts: Counts): void {
    const { flags, isJson, out } = this.#context;
    const isDryRun = flags.bool('dry-run');
    if (isJson) {
      const revisions = { to_revision: targetRevision, preview_revision: revision };
      out.print(JSON.stringify({ source, ...revisions, dry_run: isDryRun, ...counts }));
    } else if (this.#plan.count === 0) {
      const skipped = counts.skipped === 0 ? '' : `; ${formatCount(counts.skipped, 'key')} skipped`;
      out.print(`Nothing to roll back${skipped}`);
    } else {
      out.print(isDryRun ? `${countsText(counts, 'would be ')} (dry run)` : countsText(counts, ''));
    }
  }
}

function countsText({ restored, deleted, skipped, conflicts }: Counts, tense: string): string {
  return [
    `${formatCount(restored, 'key')} ${tense}restored`,
    `${formatCount(deleted)} deleted`,
    ...(skipped === 0 ? [] : [`${formatCount(skipped)} skipped`]),
    ...(conflicts === 0 ? [] : [`${formatCount(conflicts)} changed after the preview and kept`]),
  ].join(', ');
}
