/** Shows both sides of an edit conflict and updates the draft. It does not write to the cluster. */
import type { VNode } from 'preact';
import type { Entry } from '@conclave/sdk';
import { mergeEdits } from '@conclave/diff-export';
import { agoText, countText } from '../../format/units.js';
import { useAuthor } from '../../authors/use-author.js';
import { ValueDiff } from '../../components/value-diff.js';
import { notifySuccess } from '../action-notice.js';
import { textInForm } from './draft.js';
import { type OpenDraft, setDraft } from './open-drafts.js';

interface ConflictProps {
  readonly name: Uint8Array;
  readonly draft: OpenDraft;
  /** Null if the other client deleted the key. */
  readonly theirs: Entry | null;
  readonly mine: Uint8Array;
  readonly onResolved: () => void;
}

export function Conflict({ name, draft, theirs, mine, onResolved }: ConflictProps): VNode {
  const { base, baseText, form } = draft;
  const theirText = theirs === null ? null : textInForm(theirs.value, form);
  const merged =
    theirText === null || form.isHex ? null : mergeEdits(baseText, draft.text, theirText);
  const continueWith = (text: string): void => {
    setDraft(name, { ...draft, base: theirs, baseText: theirText ?? '', text });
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
          <ValueDiff before={base?.value ?? null} after={mine} />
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
          The changes affect the same lines, so they cannot be merged automatically.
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
