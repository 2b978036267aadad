/** Changes the value of a key, unless somebody else did so meanwhile: then it shows both. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { equalBytes } from '@conclave/base';
import type { ClientError, Entry } from '@conclave/sdk';
import { failureOf } from '../../asked.js';
import { Failure } from '../../parts/failure.js';
import { Notice } from '../../parts/layout.js';
import { countText } from '../../parts/units.js';
import { saveKey } from '../changes/key-changes.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import { Code } from './code.js';
import { Conflict } from './conflict.js';
import { faultOf, valueOf } from './draft.js';
import { type OpenDraft, setDraft } from './drafts.js';

interface EditValueProps {
  readonly name: Uint8Array;
  readonly draft: OpenDraft;
}

type Trouble =
  | { readonly type: 'none' }
  | { readonly type: 'busy' }
  /** It is no JSON or YAML; saved all the same if the user says so. */
  | { readonly type: 'fault'; readonly text: string; readonly mayBeSaved: boolean }
  /** Somebody else was faster. Null: they deleted it. */
  | { readonly type: 'late'; readonly theirs: Entry | null; readonly mine: Uint8Array }
  | { readonly type: 'failure'; readonly error: ClientError };

const LANGUAGE_NAMES = { json: 'JSON', yaml: 'YAML', text: 'text' } as const;

export function EditValue({ name, draft }: EditValueProps): VNode {
  const [trouble, setTrouble] = useState<Trouble>({ type: 'none' });
  const isHeld = trouble.type === 'busy' || trouble.type === 'late';
  const save = async (isChecked: boolean): Promise<void> => {
    if (isHeld) return;
    setTrouble({ type: 'busy' });
    setTrouble(await saved(name, draft, isChecked));
  };
  const { form, language } = draft;
  return (
    <div class="stack editing">
      {trouble.type === 'fault' && <Fault of={trouble} save={() => void save(true)} />}
      {trouble.type === 'failure' && <Failure of={trouble.error} />}
      {trouble.type === 'late' && (
        <Conflict
          name={name}
          draft={draft}
          theirs={trouble.theirs}
          mine={trouble.mine}
          onChosen={() => setTrouble({ type: 'none' })}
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
          disabled={isHeld}
          title="Ctrl+S"
          onClick={() => void save(false)}
        >
          {trouble.type === 'busy' ? 'Saving…' : 'Save'}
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

/** What keeps it from being saved. */
async function saved(name: Uint8Array, draft: OpenDraft, isChecked: boolean): Promise<Trouble> {
  const { base, text, language } = draft;
  const value = valueOf(draft);
  if (typeof value === 'string') return { type: 'fault', text: value, mayBeSaved: false };
  const fault = isChecked ? null : await faultOf(text, language);
  if (fault !== null) {
    const said = `Invalid ${LANGUAGE_NAMES[language]}: ${fault}`;
    return { type: 'fault', text: said, mayBeSaved: true };
  }
  if (base !== null && equalBytes(value, base.value)) {
    setDraft(name, null);
    say('No changes to save');
    return { type: 'none' };
  }
  try {
    const client = openClient();
    const done = await saveKey(client, { key: name, value, base });
    if (!done.isSaved) return { type: 'late', theirs: done.theirs, mine: value };
    if (draft.text === text) setDraft(name, null);
    else {
      // What was typed while it was on its way is still to be saved.
      const stored = await client.kv.get(name, { revision: done.revision });
      setDraft(name, { ...draft, base: stored, baseText: text });
    }
    say(`Saved at revision ${countText(done.revision)}`);
    return { type: 'none' };
  } catch (error) {
    return { type: 'failure', error: failureOf(error) };
  }
}

interface FaultProps {
  readonly of: { readonly text: string; readonly mayBeSaved: boolean };
  readonly save: () => void;
}

function Fault({ of: { text, mayBeSaved }, save }: FaultProps): VNode {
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
