/** Previews and imports an exported file. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClientError } from '@conclave/sdk';
import type { ImportFileSummary } from '@conclave/diff-export';
import { toClientError } from '../../query.js';
import { Checkbox } from '../../components/controls.js';
import { Dialog } from '../../components/dialog.js';
import { ErrorNotice } from '../../components/query-view.js';
import { countOf } from '../../format/units.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import type { FolderDialogProps } from './folder-dialog.js';
import { type ImportResult, importKeys, validateFile } from './import-keys.js';
import { KeyNames } from '../../components/key-names.js';

interface ImportPreview {
  readonly file: File;
  readonly summary: ImportFileSummary;
  readonly onlyAbsent: boolean;
  readonly result: ImportResult;
}

type State =
  | { readonly type: 'none' }
  | { readonly type: 'reading' }
  | { readonly type: 'previewed'; readonly preview: ImportPreview }
  | { readonly type: 'failed'; readonly error: ClientError };

interface PreviewControl {
  readonly state: State;
  readonly progress: number;
  readonly onProgress: (progress: number) => void;
  /** Aborts the preview or import in progress when another starts or the dialog closes. */
  readonly stop: { readonly current: AbortController };
  startPreview(file: File, onlyAbsent: boolean): Promise<void>;
}

/** The import uses the file and options of the latest preview. */
function usePreview(): PreviewControl {
  const [state, setState] = useState<State>({ type: 'none' });
  const [progress, onProgress] = useState(0);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const startPreview = async (file: File, onlyAbsent: boolean): Promise<void> => {
    stop.current.abort();
    stop.current = new AbortController();
    const { signal } = stop.current;
    const show = (now: State): void => {
      if (signal.aborted) return;
      setState(now);
      onProgress(0);
    };
    const reportProgress = (done: number): void => {
      if (!signal.aborted) onProgress(done);
    };
    show({ type: 'reading' });
    try {
      show({
        type: 'previewed',
        preview: await previewImport(file, onlyAbsent, reportProgress, signal),
      });
    } catch (error) {
      show({ type: 'failed', error: toClientError(error) });
    }
  };
  return { state, progress, onProgress, stop, startPreview };
}

export function ImportKeys({ onClose }: FolderDialogProps): VNode {
  const { state, progress, onProgress, stop, startPreview } = usePreview();
  const [onlyAbsent, setOnlyAbsent] = useState(false);
  const [file, setFile] = useState<File | null>(null);
  const preview = state.type === 'previewed' ? state.preview : null;
  const run = async (): Promise<void> => {
    if (preview === null) return;
    const { signal } = stop.current;
    const { isSorted } = preview.summary;
    const rules = { onlyAbsent: preview.onlyAbsent, dryRun: false };
    const source = { file: preview.file, isSorted };
    const { written, left } = await importKeys(requireClient(), source, rules, onProgress, signal);
    const more = left === 0 ? null : `Skipped ${skippedText(left, preview.onlyAbsent)}.`;
    const stopped = 'Canceled. To resume, import the same file again.';
    notifySuccess(`Imported ${countOf(written, 'key')}`, signal.aborted ? stopped : more);
  };
  return (
    <Dialog
      title="Import keys"
      isReady={preview !== null && preview.result.written > 0}
      action={{ name: actionLabel(preview), run }}
      onClose={onClose}
    >
      <p>
        Select a file exported by the console or by <code>conclavectl export</code>. Keys are
        imported under their original names. You can review the changes before anything is written.
      </p>
      <input
        type="file"
        aria-label="File to import"
        onChange={(event) => {
          const selected = event.currentTarget.files?.[0];
          if (selected === undefined) return;
          setFile(selected);
          void startPreview(selected, onlyAbsent);
        }}
      />
      <Checkbox
        checked={onlyAbsent}
        onChange={(checked) => {
          setOnlyAbsent(checked);
          if (file !== null) void startPreview(file, checked);
        }}
      >
        Skip keys that already exist
      </Checkbox>
      {state.type === 'reading' && <p role="status">Preparing the preview…</p>}
      {progress > 0 && <progress value={progress} aria-label="Import progress" />}
      {state.type === 'failed' && <ErrorNotice error={state.error} />}
      {preview !== null && <PreviewSummary of={preview} />}
    </Dialog>
  );
}

async function previewImport(
  file: File,
  onlyAbsent: boolean,
  onProgress: (progress: number) => void,
  signal: AbortSignal,
): Promise<ImportPreview> {
  const summary = await validateFile(file);
  const source = { file, isSorted: summary.isSorted };
  const result = await importKeys(
    requireClient(),
    source,
    { onlyAbsent, dryRun: true },
    onProgress,
    signal,
  );
  return { file, summary, onlyAbsent, result };
}

function actionLabel(preview: ImportPreview | null): string {
  return preview === null || preview.result.written === 0
    ? 'Import'
    : `Import ${countOf(preview.result.written, 'key')}`;
}

function PreviewSummary({ of: { result, onlyAbsent } }: { readonly of: ImportPreview }): VNode {
  const { written, left, examples } = result;
  return (
    <div class="stack" role="status">
      <p>{written === 0 ? 'Nothing to import.' : `${countOf(written, 'key')} will be written:`}</p>
      {written > 0 && <KeyNames of={examples} count={written} />}
      {left > 0 && <p class="muted">{skippedText(left, onlyAbsent)} will be skipped.</p>}
    </div>
  );
}

function skippedText(left: number, onlyAbsent: boolean): string {
  return countOf(left, onlyAbsent ? 'existing key' : 'unchanged key');
}
