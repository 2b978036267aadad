/** Edits a key's value, and shows a conflict if another client changed it in the meantime. */
import { equalBytes, escapeBytes } from '@conclave/base';
import { mergeEdits } from '@conclave/diff-export';
import type { Client, ClientError, Entry } from '@conclave/sdk';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type ActionRunner, useAction } from '../../actions/use-action.js';
import { useAuthor } from '../../authors/use-author.js';
import { useRerender } from '../../components/hooks.js';
import { Notice } from '../../components/layout.js';
import { ErrorNotice } from '../../components/query-view.js';
import { ValueDiff } from '../../components/value-diff.js';
import { agoText, countText } from '../../format/units.js';
import { toClientError } from '../../query.js';
import { requireClient } from '../../login-session.js';
import { notifySuccess } from '../action-notice.js';
import { isLeaseExpired, saveKey } from '../changes/key-changes.js';
import { Code } from './code.js';
import { draftToValue, findSyntaxError, formAfterCrlfPaste, textInForm } from './draft.js';
import { LineEndChoice } from './line-end-choice.js';
import { type OpenDraft, setDraft } from './open-drafts.js';

interface EditValueProps {
  readonly name: Uint8Array;
  readonly draft: OpenDraft;
}

type SaveState =
  | { readonly type: 'none' }
  /** The draft cannot be saved as it is. Invalid JSON or YAML can be saved after confirmation. */
  | { readonly type: 'invalid'; readonly text: string; readonly mayBeSaved: boolean }
  /** Another client changed the key first. `theirs` is null if the key was deleted. */
  | { readonly type: 'conflict'; readonly theirs: Entry | null }
  | { readonly type: 'failure'; readonly error: ClientError };

const LANGUAGE_NAMES = { json: 'JSON', yaml: 'YAML', text: 'text' } as const;
const LEASE_EXPIRED =
  'The key was deleted, and its lease has expired. To create it again, copy your text and use New key.';

export function EditValue({ name, draft }: EditValueProps): VNode {
  const [saveState, setSaveState] = useState<SaveState>({ type: 'none' });
  const action = useAction(`Save ${escapeBytes(name)}`);
  const rerender = useRerender();
  const isBlocked = action.isBusy || saveState.type === 'conflict';
  const save = async (skipsValidation: boolean): Promise<void> => {
    if (isBlocked) return;
    setSaveState({ type: 'none' });
    setSaveState(await saveDraft(name, draft, skipsValidation, action));
  };
  const edit = (changes: Partial<Pick<OpenDraft, 'text' | 'form'>>): void => {
    Object.assign(draft, changes);
    rerender();
  };
  const { form, language } = draft;
  return (
    <div class="stack editing">
      {saveState.type === 'invalid' && <NotSaved {...saveState} onSave={() => void save(true)} />}
      {saveState.type === 'failure' && <ErrorNotice error={saveState.error} />}
      {saveState.type === 'conflict' && (
        <Conflict
          name={name}
          draft={draft}
          theirs={saveState.theirs}
          onResolved={() => setSaveState({ type: 'none' })}
        />
      )}
      {form.isHex && (
        <p class="muted">This value cannot be edited as text. Edit it in hexadecimal.</p>
      )}
      <Code
        text={draft.text}
        language={language}
        label="New value"
        hasFocus
        onChange={(text) => edit({ text })}
        onCrlfPaste={() => edit({ form: formAfterCrlfPaste(form, draft.baseText) })}
        onSave={() => void save(false)}
      />
      <LineEndChoice form={form} onChange={(next) => edit({ form: next })} />
      <div class="actions">
        <button
          type="button"
          class="main"
          disabled={isBlocked}
          title="Ctrl+S"
          onClick={() => void save(false)}
        >
          {action.isBusy ? 'Saving…' : 'Save'}
        </button>
        <button
          type="button"
          onClick={() => (action.isBusy ? action.cancel(true) : setDraft(name, null))}
        >
          Cancel
        </button>
        {form.oneLine !== null && (
          <span class="muted">The JSON is saved on a single line, like the original.</span>
        )}
      </div>
    </div>
  );
}

type NotSavedProps = Extract<SaveState, { type: 'invalid' }> & { readonly onSave: () => void };

function NotSaved({ text, mayBeSaved, onSave }: NotSavedProps): VNode {
  const saveAnyway = mayBeSaved ? <button onClick={onSave}>Save anyway</button> : undefined;
  return (
    <Notice tone="warn" title="Value not saved" action={saveAnyway}>
      {text}
    </Notice>
  );
}

class InvalidSyntax extends Error {}

class EditConflict extends Error {
  readonly theirs: Entry | null;

  constructor(theirs: Entry | null) {
    super('another client changed the key first');
    this.theirs = theirs;
  }
}

/** Returns the resulting state, which is `none` on success. A cancellation keeps the draft. */
async function saveDraft(
  name: Uint8Array,
  draft: OpenDraft,
  skipsValidation: boolean,
  action: ActionRunner,
): Promise<SaveState> {
  const { base, lease, text, form, language } = draft;
  const value = draftToValue(draft);
  if (typeof value === 'string') return { type: 'invalid', text: value, mayBeSaved: false };
  if (base !== null && equalBytes(value, base.value)) {
    setDraft(name, null);
    notifySuccess('No changes to save');
    return { type: 'none' };
  }
  // The parser may have to be downloaded, and Cancel must cover that wait too.
  const validate = async (): Promise<void> => {
    const problem = skipsValidation ? null : await findSyntaxError(text, language);
    if (problem !== null)
      throw new InvalidSyntax(`Invalid ${LANGUAGE_NAMES[language]}: ${problem}`);
  };
  const write = async (client: Client): Promise<void> => {
    const done = await saveKey(client, { key: name, value, base, lease });
    if (!done.isSaved) throw new EditConflict(done.theirs);
    if (draft.text === text && draft.form === form) setDraft(name, null);
    else {
      // Keep the text that was typed while the request was in flight.
      const stored = await requireClient().kv.get(name, { revision: done.revision });
      setDraft(name, { ...draft, base: stored, baseText: text });
    }
    notifySuccess(`Saved at revision ${countText(done.revision)}`);
  };
  try {
    await action.run(write, validate);
    return { type: 'none' };
  } catch (error) {
    if (error instanceof InvalidSyntax)
      return { type: 'invalid', text: error.message, mayBeSaved: true };
    if (error instanceof EditConflict) return { type: 'conflict', theirs: error.theirs };
    if (isLeaseExpired(error)) return { type: 'invalid', text: LEASE_EXPIRED, mayBeSaved: false };
    return { type: 'failure', error: toClientError(error) };
  }
}

// Shows both sides of an edit conflict and updates the draft. It does not write to the cluster.

interface ConflictProps {
  readonly name: Uint8Array;
  readonly draft: OpenDraft;
  /** Null if the other client deleted the key. */
  readonly theirs: Entry | null;
  readonly onResolved: () => void;
}

export function Conflict({ name, draft, theirs, onResolved }: ConflictProps): VNode {
  const mine = draftToValue(draft);
  const { base, baseText, form } = draft;
  const theirText = theirs === null ? null : textInForm(theirs.value, form);
  const merged =
    theirText === null || form.isHex ? null : mergeEdits(baseText, draft.text, theirText);
  const continueWith = (text: string): void => {
    const lease = theirs?.lease ?? draft.lease;
    setDraft(name, { ...draft, base: theirs, lease, baseText: theirText ?? '', text });
    onResolved();
  };
  return (
    <section class="conflict" aria-label="Edit conflict" role="alert">
      <h3>
        {theirs === null
          ? 'Another client deleted this key while you were editing it'
          : 'Another client modified this key while you were editing it'}
      </h3>
      <p>Your changes have not been saved. Choose how to resolve the conflict.</p>
      <div class="both">
        <div>
          <h4>{theirs === null ? 'Their changes' : <Theirs entry={theirs} />}</h4>
          <ValueDiff before={base?.value ?? null} after={theirs?.value ?? null} />
        </div>
        <div>
          <h4>Your changes</h4>
          {typeof mine === 'string' ? (
            <p class="fault">{mine}</p>
          ) : (
            <ValueDiff before={base?.value ?? null} after={mine} />
          )}
        </div>
      </div>
      <div class="actions">
        {merged !== null && (
          <button type="button" class="main" onClick={() => continueWith(merged)}>
            Merge changes
          </button>
        )}
        <button type="button" onClick={() => continueWith(draft.text)}>
          Keep my version
        </button>
        <button
          type="button"
          onClick={() => {
            setDraft(name, null);
            notifySuccess('Your changes were discarded');
          }}
        >
          Discard my changes
        </button>
      </div>
      {theirs !== null && merged === null && !form.isHex && (
        <p class="muted">
          The changes may affect the same lines, so they cannot be merged automatically.
        </p>
      )}
    </section>
  );
}

function Theirs({ entry }: { readonly entry: Entry }): VNode {
  const { keyBytes, revision } = entry;
  const value = useAuthor(keyBytes, revision);
  const title = value === null || value.user === '' ? 'Their changes' : `Changes by ${value.user}`;
  const when = value === null || value.timeMs === 0 ? '' : `, ${agoText(value.timeMs)}`;
  return (
    <>
      {title}
      <span class="muted">
        {when}, revision {countText(revision)}
      </span>
    </>
  );
}
