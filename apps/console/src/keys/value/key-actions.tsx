/** What can be done with a key. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Entry } from '@conclave/sdk';
import { useWriteButton } from '../../access/own-rights.js';
import { oneKey } from '../../access/range-words.js';
import { CopyKey, DeleteKey, MoveKey } from '../changes/key-dialogs.js';
import { ChangeLease } from '../changes/change-lease.js';
import { keyToParam } from '../../key-text.js';
import { placeHref } from '../../place.js';
import { beginDraft } from './drafts.js';

const DIALOGS = {
  copy: CopyKey,
  move: MoveKey,
  lease: ChangeLease,
  delete: DeleteKey,
} as const;

interface Question {
  readonly what: keyof typeof DIALOGS;
  readonly entry: Entry;
}

export function KeyActions({ entry }: { readonly entry: Entry }): VNode {
  /** With the key as it was then: it may be changed while the question stands. */
  const [asked, setAsked] = useState<Question | null>(null);
  const Asked = asked === null ? null : DIALOGS[asked.what];
  const toWrite = useWriteButton(oneKey(entry.keyBytes));
  const button = (name: keyof typeof DIALOGS, words: string): VNode => (
    <button
      type="button"
      class="small"
      {...(name === 'copy' ? {} : toWrite)}
      onClick={() => setAsked({ what: name, entry })}
    >
      {words}
    </button>
  );
  return (
    <div class="actions">
      <button type="button" class="small main" {...toWrite} onClick={() => beginDraft(entry)}>
        Edit
      </button>
      <a
        class="button small"
        href={placeHref('history', { key: keyToParam(entry.keyBytes) })}
        title="View the change history of this key"
      >
        History
      </a>
      {button('copy', 'Copy')}
      {button('move', 'Move')}
      {button('lease', 'Lease')}
      {button('delete', 'Delete')}
      {Asked !== null && asked !== null && (
        <Asked entry={asked.entry} onClose={() => setAsked(null)} />
      )}
    </div>
  );
}
