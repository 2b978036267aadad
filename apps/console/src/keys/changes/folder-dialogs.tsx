/** Dialogs that delete, export and import all keys with a prefix. */
import { decodeStrictUtf8 } from '@conclave/base';
import { ClientError, type ListResult, prefix } from '@conclave/sdk';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Checkbox, Field } from '../../components/controls.js';
import { Dialog, type DialogAction } from '../../components/dialog.js';
import { downloadAs } from '../../components/download.js';
import { useAbortableEffect } from '../../components/hooks.js';
import { KeyNames } from '../../components/key-names.js';
import { Command, Notice } from '../../components/layout.js';
import { ErrorNotice, QueryView } from '../../components/query-view.js';
import { countOf, countText, formatBytes } from '../../format/units.js';
import { describePrefix, paramToKey } from '../../key-param.js';
import { toClientError, useQuery } from '../../query.js';
import { routeRevision, updateParams } from '../../route.js';
import { requireClient } from '../../login-session.js';
import { notifySuccess } from '../action-notice.js';
import {
  type DeletionProgress,
  type ImportResult,
  deletePrefix,
  exportKeys,
  importKeys,
  validateFile,
} from './prefix-operations.js';

const PREVIEW_KEYS = 10;
/** Deleting more keys than this requires typing their number. */
const CONFIRMATION_THRESHOLD = 10;

interface PrefixDialogProps extends FolderDialogProps {
  /** The glob pattern that the list is filtered by, if any. It does not limit the action. */
  readonly pattern: string;
}

function IgnoredPattern({ at, pattern }: Omit<PrefixDialogProps, 'onClose'>): VNode | null {
  if (pattern === '') return null;
  return (
    <Notice tone="warn" title={`This is not limited to the matches of ${pattern}`}>
      It includes every key {describePrefix(at)}. To narrow it, search for a prefix instead.
    </Notice>
  );
}

export function DeletePrefix({ at, pattern, onClose }: PrefixDialogProps): VNode {
  const range = prefix(paramToKey(at));
  const query = useQuery(
    (client) => client.kv.list(range, { keysOnly: true, limit: PREVIEW_KEYS }),
    [at],
  );
  const [typed, setTyped] = useState('');
  const [done, setDone] = useState<DeletionProgress | null>(null);
  const { value } = query;
  const count = value?.count ?? 0;
  const confirmation = count > CONFIRMATION_THRESHOLD ? String(count) : '';
  const run: DialogAction = async (client, signal) => {
    if (value === null) return;
    const { revision } = value;

    const all = await deletePrefix(client, { range, revision }, setDone, signal);
    updateParams({ key: '' });
    notifySuccess(...resultMessage(all, at, all.interruption !== undefined));
    if (all.interruption) throw all.interruption.error;
  };
  return (
    <Dialog
      title={at === '' ? 'Delete all keys' : `Delete all keys ${describePrefix(at)}`}
      isReady={count > 0 && typed.replace(/[,\s]/g, '') === confirmation}
      action={{
        name: count === 0 ? 'Delete' : `Delete ${countOf(count, 'key')}`,
        isDestructive: true,
        run,
      }}
      onClose={onClose}
    >
      <IgnoredPattern at={at} pattern={pattern} />
      <QueryView query={query}>{(found) => <DeletionPreview {...found} at={at} />}</QueryView>
      {confirmation !== '' && (
        <Field
          label={`Type ${confirmation} to confirm`}
          inputMode="numeric"
          value={typed}
          onInput={setTyped}
        />
      )}
      {done !== null && (
        <div role="status">
          {countOf(done.deleted, 'key')} deleted so far. Cancel to keep the remaining keys.
          <progress
            aria-label="Deletion progress"
            value={done.deleted + done.skipped}
            max={count}
          />
        </div>
      )}
    </Dialog>
  );
}

function DeletionPreview({ entries, count, at }: ListResult & { readonly at: string }): VNode {
  if (count === 0) return <p>There are no keys {describePrefix(at)}.</p>;
  return (
    <div class="stack">
      <p>
        This deletes {countOf(count, 'key')}
        {at === '' && ', which is every key in the cluster'}. Keys written after this dialog opened
        are not deleted.
      </p>
      <KeyNames of={entries.map(({ keyBytes }) => keyBytes)} count={count} />
    </div>
  );
}

function resultMessage(
  done: DeletionProgress,
  at: string,
  isStopped: boolean,
): readonly [string, string | null] {
  const { deleted, skipped } = done;
  const text = `Deleted ${countOf(deleted, 'key')} ${describePrefix(at)}`;
  const skippedText = `Skipped ${countOf(skipped, 'key')} that changed after the preview`;
  if (isStopped) return [text, 'Canceled. Some keys may remain.'];
  return [text, skipped === 0 ? null : `${skippedText}.`];
}

// Exports all keys with a prefix, like `conclavectl export`.

/** Above this count, the dialog recommends the CLI, because the browser buffers the file. */
const MANY_KEYS = 100_000;

export function ExportKeys({ at, pattern, onClose }: PrefixDialogProps): VNode {
  const start = paramToKey(at);
  const revision = routeRevision();
  const query = useQuery(
    async (client) => ({ count: await client.kv.count(prefix(start), { revision }) }),
    [at, revision],
  );
  const name = decodeStrictUtf8(start);
  const revisionFlag = revision === 0 ? '' : ` --rev ${revision}`;
  const [progress, setProgress] = useState(0);

  const run: DialogAction = async (client, signal) => {
    const options = { prefix: start, revision };
    const onProgress = (keys: number, all: number): void => setProgress(keys / Math.max(1, all));
    const result = await exportKeys(client, options, onProgress, signal);
    downloadAs(at, '.jsonl', result.file);
    notifySuccess(
      `Exported ${countOf(result.keys, 'key')} (${formatBytes(result.file.size)})`,
      `The file contains their values at revision ${countText(result.revision)}.`,
    );
  };
  return (
    <Dialog
      title="Export keys"
      isReady={(query.value?.count ?? 0) > 0}
      action={{ name: 'Export', run }}
      onClose={onClose}
    >
      <IgnoredPattern at={at} pattern={pattern} />
      <QueryView query={query}>
        {({ count }) => (
          <p>
            {count === 0 ? 'There are no keys' : `This exports ${countOf(count, 'key')}`}{' '}
            {describePrefix(at)}
            {revision > 0 && ` at revision ${countText(revision)}`}. The file is in JSON Lines
            format, with one key per line. You can import it in the console or with{' '}
            <code>conclavectl import</code>.
          </p>
        )}
      </QueryView>
      {progress > 0 && <progress value={progress} aria-label="Export progress" />}
      {(query.value?.count ?? 0) > MANY_KEYS && name !== null && (
        <>
          <p class="muted">For an export of this size, use the command line:</p>
          <Command>{`conclavectl export ${shellQuote(name)} --prefix${revisionFlag} > keys.jsonl`}</Command>
        </>
      )}
    </Dialog>
  );
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

// Previews and imports an exported file.

interface ImportPreview extends ImportResult {
  readonly isSorted: boolean;
  /** Aborts the import too if the file or the option changes, or the dialog closes. */
  readonly signal: AbortSignal;
}

export function ImportKeys({ onClose }: FolderDialogProps): VNode {
  const [file, setFile] = useState<File | null>(null);
  const [onlyAbsent, setOnlyAbsent] = useState(false);
  const [progress, setProgress] = useState(0);
  const [outcome, setOutcome] = useState<ImportPreview | ClientError | null>(null);
  useAbortableEffect(
    (signal) => {
      if (file === null) return;
      const show = (next: typeof outcome, fraction = 0): void => {
        if (signal.aborted) return;
        setOutcome(next);
        setProgress(fraction);
      };
      const dryRun = async (): Promise<void> => {
        const { isSorted } = await validateFile(file);
        const rules = { onlyAbsent, dryRun: true };
        const onProgress = (fraction: number): void => show(null, fraction);
        const source = { file, isSorted };
        const result = await importKeys(requireClient(), source, rules, onProgress, signal);
        show({ ...result, isSorted, signal });
      };
      show(null);
      dryRun().catch((error: unknown) => show(toClientError(error)));
    },
    [file, onlyAbsent],
  );
  const preview = outcome instanceof ClientError ? null : outcome;
  const run: DialogAction = async (client, canceled) => {
    if (file === null || preview === null) return;
    const { isSorted } = preview;
    const signal = AbortSignal.any([canceled, preview.signal]);
    const rules = { onlyAbsent, dryRun: false };
    const source = { file, isSorted };
    const result = await importKeys(client, source, rules, setProgress, signal);
    const skipped = skippedText(result, onlyAbsent);
    const more = skipped === '' ? null : `Skipped ${skipped}.`;
    const stopped = 'Canceled. To resume, import the same file again.';
    notifySuccess(
      `Imported ${countOf(result.written, 'key')}`,
      result.interruption ? stopped : more,
    );
    if (result.interruption && canceled.aborted) throw result.interruption.error;
  };
  const count = preview?.written ?? 0;
  const name = count === 0 ? 'Import' : `Import ${countOf(count, 'key')}`;
  return (
    <Dialog title="Import keys" isReady={count > 0} action={{ name, run }} onClose={onClose}>
      <p>
        Select a file exported by the console or by <code>conclavectl export</code>. Keys are
        imported under their original names. You can review the changes before anything is written.
      </p>
      <input
        type="file"
        aria-label="File to import"
        onChange={({ currentTarget }) => setFile(currentTarget.files?.[0] ?? file)}
      />
      <Checkbox checked={onlyAbsent} onChange={setOnlyAbsent}>
        Skip keys that already exist
      </Checkbox>
      {file !== null && outcome === null && <p role="status">Preparing the preview…</p>}
      {progress > 0 && <progress value={progress} aria-label="Import progress" />}
      {outcome instanceof ClientError && <ErrorNotice error={outcome} />}
      {preview !== null && <PreviewSummary {...preview} onlyAbsent={onlyAbsent} />}
    </Dialog>
  );
}

function skippedText({ left, leased }: ImportResult, onlyAbsent: boolean): string {
  return [
    ...(left === 0 ? [] : [countOf(left, onlyAbsent ? 'existing key' : 'unchanged key')]),
    ...(leased === 0 ? [] : [`${countOf(leased, 'key')} with a lease`]),
  ].join(' and ');
}

function PreviewSummary(props: ImportResult & { readonly onlyAbsent: boolean }): VNode {
  const { written, examples, onlyAbsent } = props;
  const skipped = skippedText(props, onlyAbsent);
  return (
    <div class="stack" role="status">
      <p>{written === 0 ? 'Nothing to import.' : `${countOf(written, 'key')} will be written:`}</p>
      {written > 0 && <KeyNames of={examples} count={written} />}
      {skipped !== '' && <p class="muted">{skipped} will be skipped.</p>}
    </div>
  );
}

export interface FolderDialogProps {
  /** The prefix, encoded as a URL parameter. Empty for all keys. */
  readonly at: string;
  readonly onClose: () => void;
}
