/** Attaches a key to a lease, or detaches it. This rewrites the key's value. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { escapeBytes } from '@conclave/base';
import { Dialog } from '../../components/dialog.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { changeLease } from './key-changes.js';
import type { KeyDialogProps } from './key-dialogs.js';
import {
  LeaseChoice,
  type LeaseSelection,
  isValidSelection,
  resolveLease,
} from './lease-choice.js';

export function ChangeLease({ entry, onClose }: KeyDialogProps): VNode {
  const { lease } = entry;
  const [selection, setSelection] = useState<LeaseSelection>(
    lease === 0n ? { type: 'none' } : { type: 'existing', id: lease },
  );
  const run = async (): Promise<void> => {
    const client = requireClient();
    const id = await resolveLease(client, selection);
    await changeLease(client, entry, id);
    notifySuccess(id === 0n ? 'Key detached from its lease' : 'Key attached to the lease');
  };
  return (
    <Dialog
      title="Change lease"
      isReady={isValidSelection(selection)}
      action={{ name: 'Apply', run }}
      onClose={onClose}
    >
      <p>
        <code>{escapeBytes(entry.keyBytes)}</code>
      </p>
      <LeaseChoice selection={selection} onChange={setSelection} />
    </Dialog>
  );
}
