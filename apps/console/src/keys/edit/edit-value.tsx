/** Edits a key's value, and shows a conflict if another client changed it in the meantime. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { equalBytes } from '@conclave/base';
import type { ClientError, Entry } from '@conclave/sdk';
import { toClientError } from '../../query.js';
import { ErrorNotice } from '../../components/query-view.js';
import { Notice } from '../../components/layout.js';
import { countText } from '../../format/units.js';
import { saveKey } from '../changes/key-changes.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { Code } from './code.js';
import { Conflict } from './conflict.js';
import { findSyntaxError, draftToValue } from './draft.js';
import { type OpenDraft, setDraft } from './open-drafts.js';

interface EditValueProps {
  readonly name: Uint8Array;
  readonly draft: OpenDraft;
}

type SaveState =
  | { readonly type: 'none' }
  | { readonly type: 'busy' }
  /** The text is invalid. Invalid JSON or YAML can be saved after confirmation. */
  | { readonly type: 'invalid'; readonly text: string; readonly mayBeSaved: boolean }
  /** Another client changed the key first. `theirs` is null if the key was deleted. */
  | { readonly type: 'conflict'; readonly theirs: Entry | null; readonly mine: Uint8Array }
  | { readonly type: 'failure'; readonly error: ClientError };

const LANGUAGE_NAMES = { json: 'JSON', yaml: 'YAML', text: 'text' } as const;

export function EditValue({ name, draft }: EditValueProps): VNode {
  const [saveState, setSaveState] = useState<SaveState>({ type: 'none' });
  const isBlocked = saveState.type === 'busy' || saveState.type === 'conflict';
  const save = async (skipsValidation: boolean): Promise<void> => {
    if (isBlocked) return;
    setSaveState({ type: 'busy' });
    setSaveState(await saveDraft(name, draft, skipsValidation));
  };
  const { form, language } = draft;
  return (
    <div class="stack editing">
      {saveState.type === 'invalid' && (
        <InvalidValueNotice of={saveState} save={() => void save(true)} />
      )}
      {saveState.type === 'failure' && <ErrorNotice error={saveState.error} />}
      {saveState.type === 'conflict' && (
        <Conflict
          name={name}
          draft={draft}
          theirs={saveState.theirs}
          mine={saveState.mine}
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
        onChange={(text) => (draft.text = text)}
        onSave={() => void save(false)}
      />
      <div class="actions">
        <button
          type="button"
          class="main"
          disabled={isBlocked}
          title="Ctrl+S"
          onClick={() => void save(false)}
        >
          {saveState.type === 'busy' ? 'Saving…' : 'Save'}
        </button>
        <button type="button" onClick={() => setDraft(name, null)}>
          Cancel
        </button>
        {form.oneLine !== null && (
          <span class="muted">The JSON is saved on a single line, like the original.</span>
        )}
      </div>
    </div>
  );
}

/** Returns the resulting state, which is `none` on success. */
async function saveDraft(
  name: Uint8Array,
  draft: OpenDraft,
  skipsValidation: boolean,
): Promise<SaveState> {
  const { base, text, language } = draft;
  const value = draftToValue(draft);
  if (typeof value === 'string') return { type: 'invalid', text: value, mayBeSaved: false };
  const problem = skipsValidation ? null : await findSyntaxError(text, language);
  if (problem !== null) {
    const message = `Invalid ${LANGUAGE_NAMES[language]}: ${problem}`;
    return { type: 'invalid', text: message, mayBeSaved: true };
  }
  if (base !== null && equalBytes(value, base.value)) {
    setDraft(name, null);
    notifySuccess('No changes to save');
    return { type: 'none' };
  }
  try {
    const client = requireClient();
    const done = await saveKey(client, { key: name, value, base });
    if (!done.isSaved) return { type: 'conflict', theirs: done.theirs, mine: value };
    if (draft.text === text) setDraft(name, null);
    else {
      // Keep the text that was typed while the request was in flight.
      const stored = await client.kv.get(name, { revision: done.revision });
      setDraft(name, { ...draft, base: stored, baseText: text });
    }
    notifySuccess(`Saved at revision ${countText(done.revision)}`);
    return { type: 'none' };
  } catch (error) {
    return { type: 'failure', error: toClientError(error) };
  }
}

interface InvalidValueProps {
  readonly of: { readonly text: string; readonly mayBeSaved: boolean };
  readonly save: () => void;
}

function InvalidValueNotice({ of: { text, mayBeSaved }, save }: InvalidValueProps): VNode {
  const button = (
    <button type="button" onClick={save}>
      Save anyway
    </button>
  );
  return (
    <Notice tone="warn" title="Value not saved" action={mayBeSaved ? button : undefined}>
      {text}
    </Notice>
  );
}
