/** The actions for the current folder: create a key, import, export and delete. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useWriteButton } from '../../access/own-permissions.js';
import { prefixSelection } from '../../access/key-ranges.js';
import { paramToKey } from '../../key-param.js';
import { route, routeRevision } from '../../route.js';
import { DeletePrefix } from './delete-prefix.js';
import { ExportKeys } from './export-dialog.js';
import { ImportKeys } from './import-dialog.js';
import { NewKey } from './new-key.js';

const DIALOGS = {
  new: NewKey,
  export: ExportKeys,
  import: ImportKeys,
  delete: DeletePrefix,
} as const;

interface OpenDialog {
  readonly kind: keyof typeof DIALOGS;
  readonly at: string;
}

export function FolderActions(): VNode {
  /** The dialog stays bound to its folder, even if the URL changes. */
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const { at = '' } = route.value.params;
  const isLatest = routeRevision() === 0;
  const writeButtonProps = useWriteButton(prefixSelection(paramToKey(at)));
  const DialogComponent = dialog === null ? null : DIALOGS[dialog.kind];
  const open = (kind: OpenDialog['kind']): void => setDialog({ kind, at });
  return (
    <>
      {isLatest && (
        <>
          <button type="button" {...writeButtonProps} onClick={() => open('new')}>
            New key
          </button>
          <button type="button" {...writeButtonProps} onClick={() => open('import')}>
            Import
          </button>
        </>
      )}
      <button type="button" onClick={() => open('export')}>
        Export
      </button>
      {isLatest && (
        <button type="button" {...writeButtonProps} onClick={() => open('delete')}>
          Delete all
        </button>
      )}
      {DialogComponent !== null && dialog !== null && (
        <DialogComponent at={dialog.at} onClose={() => setDialog(null)} />
      )}
    </>
  );
}
