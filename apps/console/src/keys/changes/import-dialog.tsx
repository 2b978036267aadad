/** Writes the keys of an export's file, after it has shown which would change. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClientError } from '@conclave/sdk';
import type { LinesFacts } from '@conclave/diff-export';
import { failureOf } from '../../asked.js';
import { Checkbox } from '../../parts/controls.js';
import { Dialog } from '../../parts/dialog.js';
import { Failure } from '../../parts/failure.js';
import { countOf } from '../../parts/units.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import type { FolderDialogProps } from './folder-dialog.js';
import { type Imported, importKeys, readFile } from './import-keys.js';
import { Names } from '../../parts/names.js';

interface Trial {
  readonly file: File;
  readonly facts: LinesFacts;
  readonly onlyAbsent: boolean;
  readonly result: Imported;
}

type State =
  | { readonly type: 'none' }
  | { readonly type: 'reading' }
  | { readonly type: 'tried'; readonly trial: Trial }
  | { readonly type: 'failed'; readonly error: ClientError };

interface Looking {
  readonly state: State;
  readonly part: number;
  readonly tell: (part: number) => void;
  /** Of the trial or the import that is under way; the next one, or the end of the dialog, ends it. */
  readonly stop: { readonly current: AbortController };
  look(file: File, onlyAbsent: boolean): Promise<void>;
}

/** What the button writes is what was looked at last: of one file, by one rule. */
function useTrial(): Looking {
  const [state, setState] = useState<State>({ type: 'none' });
  const [part, tell] = useState(0);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const look = async (file: File, onlyAbsent: boolean): Promise<void> => {
    stop.current.abort();
    stop.current = new AbortController();
    const { signal } = stop.current;
    const show = (now: State): void => {
      if (signal.aborted) return;
      setState(now);
      tell(0);
    };
    const tellOfThis = (done: number): void => {
      if (!signal.aborted) tell(done);
    };
    show({ type: 'reading' });
    try {
      show({ type: 'tried', trial: await tried(file, onlyAbsent, tellOfThis, signal) });
    } catch (error) {
      show({ type: 'failed', error: failureOf(error) });
    }
  };
  return { state, part, tell, stop, look };
}

export function ImportKeys({ onClose }: FolderDialogProps): VNode {
  const { state, part, tell, stop, look } = useTrial();
  const [onlyAbsent, setOnlyAbsent] = useState(false);
  const [file, setFile] = useState<File | null>(null);
  const trial = state.type === 'tried' ? state.trial : null;
  const run = async (): Promise<void> => {
    if (trial === null) return;
    const { signal } = stop.current;
    const { isSorted } = trial.facts;
    const rules = { onlyAbsent: trial.onlyAbsent, dryRun: false };
    const source = { file: trial.file, isSorted };
    const { written, left } = await importKeys(openClient(), source, rules, tell, signal);
    const more = left === 0 ? null : `Skipped ${leftText(left, trial.onlyAbsent)}.`;
    const stopped = 'Canceled. To resume, import the same file again.';
    say(`Imported ${countOf(written, 'key')}`, signal.aborted ? stopped : more);
  };
  return (
    <Dialog
      title="Import keys"
      isReady={trial !== null && trial.result.written > 0}
      action={{ name: nameOf(trial), run }}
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
          const chosen = event.currentTarget.files?.[0];
          if (chosen === undefined) return;
          setFile(chosen);
          void look(chosen, onlyAbsent);
        }}
      />
      <Checkbox
        checked={onlyAbsent}
        onChange={(checked) => {
          setOnlyAbsent(checked);
          if (file !== null) void look(file, checked);
        }}
      >
        Skip keys that already exist
      </Checkbox>
      {state.type === 'reading' && <p role="status">Preparing the preview…</p>}
      {part > 0 && <progress value={part} aria-label="Import progress" />}
      {state.type === 'failed' && <Failure of={state.error} />}
      {trial !== null && <WhatChanges of={trial} />}
    </Dialog>
  );
}

async function tried(
  file: File,
  onlyAbsent: boolean,
  tell: (part: number) => void,
  signal: AbortSignal,
): Promise<Trial> {
  const facts = await readFile(file);
  const source = { file, isSorted: facts.isSorted };
  const result = await importKeys(openClient(), source, { onlyAbsent, dryRun: true }, tell, signal);
  return { file, facts, onlyAbsent, result };
}

function nameOf(trial: Trial | null): string {
  return trial === null || trial.result.written === 0
    ? 'Import'
    : `Import ${countOf(trial.result.written, 'key')}`;
}

function WhatChanges({ of: { result, onlyAbsent } }: { readonly of: Trial }): VNode {
  const { written, left, examples } = result;
  return (
    <div class="stack" role="status">
      <p>{written === 0 ? 'Nothing to import.' : `${countOf(written, 'key')} will be written:`}</p>
      {written > 0 && <Names of={examples} count={written} />}
      {left > 0 && <p class="muted">{leftText(left, onlyAbsent)} will be skipped.</p>}
    </div>
  );
}

function leftText(left: number, onlyAbsent: boolean): string {
  return countOf(left, onlyAbsent ? 'existing key' : 'unchanged key');
}
