/** The actions for the selected key. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Entry } from '@conclave/sdk';
import { useWriteButton } from '../../access/own-permissions.js';
import { keySelection } from '../../access/key-ranges.js';
import { CopyKey, DeleteKey, MoveKey } from '../changes/key-dialogs.js';
import { ChangeLease } from '../changes/change-lease.js';
import { keyToParam } from '../../key-param.js';
import { routeHref } from '../../route.js';
import { beginDraft } from '../edit/open-drafts.js';

const DIALOGS = {
  copy: CopyKey,
  move: MoveKey,
  lease: ChangeLease,
  delete: DeleteKey,
} as const;

interface OpenDialog {
  readonly kind: keyof typeof DIALOGS;
  readonly entry: Entry;
}

export function KeyActions({ entry }: { readonly entry: Entry }): VNode {
  /** The dialog keeps the entry that it was opened with, even if the key changes. */
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const DialogComponent = dialog === null ? null : DIALOGS[dialog.kind];
  const writeButtonProps = useWriteButton(keySelection(entry.keyBytes));
  const button = (name: keyof typeof DIALOGS, label: string): VNode => (
    <button
      type="button"
      class="small"
      {...(name === 'copy' ? {} : writeButtonProps)}
      onClick={() => setDialog({ kind: name, entry })}
    >
      {label}
    </button>
  );
  return (
    <div class="actions">
      <button
        type="button"
        class="small main"
        {...writeButtonProps}
        onClick={() => beginDraft(entry)}
      >
        Edit
      </button>
      <a
        class="button small"
        href={routeHref('history', { key: keyToParam(entry.keyBytes) })}
        title="View the change history of this key"
      >
        History
      </a>
      {button('copy', 'Copy')}
      {button('move', 'Move')}
      {button('lease', 'Lease')}
      {button('delete', 'Delete')}
      {DialogComponent !== null && dialog !== null && (
        <DialogComponent entry={dialog.entry} onClose={() => setDialog(null)} />
      )}
    </div>
  );
}
