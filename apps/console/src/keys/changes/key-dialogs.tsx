/** Dialogs that copy, move and delete a key. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { equalBytes, escapeBytes } from '@conclave/base';
import type { Entry } from '@conclave/sdk';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../../key-param.js';
import { Checkbox } from '../../components/controls.js';
import { Dialog } from '../../components/dialog.js';
import { countText } from '../../format/units.js';
import { updateParams } from '../../route.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { copyKey, deleteKey, moveKey } from './key-changes.js';

export interface KeyDialogProps {
  /** The entry at the time the dialog was opened. */
  readonly entry: Entry;
  readonly onClose: () => void;
}

export function CopyKey({ entry, onClose }: KeyDialogProps): VNode {
  const { keyBytes: key, lease } = entry;
  const [name, setName] = useState(keyToParam(key));
  const [keepsLease, setKeepsLease] = useState(false);
  const to = paramToKey(name);
  const run = async (): Promise<void> => {
    const revision = await copyKey(requireClient(), entry, { to, keepsLease });
    updateParams({ key: name });
    notifySuccess(`Copied from ${escapeBytes(key)} at revision ${countText(revision)}`);
  };
  return (
    <Dialog
      title="Copy key"
      isReady={to.length > 0 && !equalBytes(to, key)}
      action={{ name: 'Copy', run }}
      onClose={onClose}
    >
      <NameField label="Destination key" name={name} onChange={setName} />
      {lease !== 0n && (
        <Checkbox checked={keepsLease} onChange={setKeepsLease}>
          Attach the copy to the same lease
        </Checkbox>
      )}
    </Dialog>
  );
}

export function MoveKey({ entry, onClose }: KeyDialogProps): VNode {
  const { keyBytes: key } = entry;
  const [name, setName] = useState(keyToParam(key));
  const to = paramToKey(name);
  const run = async (): Promise<void> => {
    const revision = await moveKey(requireClient(), entry, to);
    updateParams({ key: name });
    notifySuccess(`Moved from ${escapeBytes(key)} at revision ${countText(revision)}`);
  };
  return (
    <Dialog
      title="Move key"
      isReady={to.length > 0 && !equalBytes(to, key)}
      action={{ name: 'Move', run }}
      onClose={onClose}
    >
      <NameField label="Destination key" name={name} onChange={setName} />
      <p class="muted">The original key is deleted. Its history remains under the original name.</p>
    </Dialog>
  );
}

export function DeleteKey({ entry, onClose }: KeyDialogProps): VNode {
  const { keyBytes: key } = entry;
  const run = async (): Promise<void> => {
    const revision = await deleteKey(requireClient(), entry);
    notifySuccess(
      `Deleted ${escapeBytes(key)} at revision ${countText(revision)}`,
      'You can restore the key from the History page until the next compaction.',
    );
  };
  return (
    <Dialog
      title="Delete key"
      action={{ name: 'Delete', isDestructive: true, run }}
      onClose={onClose}
    >
      <p>
        Delete <code>{escapeBytes(key)}</code>? If another client modifies the key before you
        confirm, it is not deleted.
      </p>
    </Dialog>
  );
}

interface NameFieldProps {
  readonly label: string;
  /** Encoded as a URL parameter. */
  readonly name: string;
  readonly onChange: (name: string) => void;
}

export function NameField({ label, name, onChange }: NameFieldProps): VNode {
  return (
    <label>
      {label}
      <input
        class="mono"
        value={paramToField(name)}
        required
        autofocus
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        onInput={({ currentTarget: { value } }) => onChange(fieldToParam(value, name))}
      />
    </label>
  );
}
