/** The Keys page: the key tree and the selected key. Small screens show one at a time. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { OwnPermissionsProvider, useWriteButton } from '../access/own-permissions.js';
import { prefixSelection } from '../access/permissions.js';
import { Page } from '../components/layout.js';
import { TimeBar } from '../components/time-bar.js';
import { keyToParam, paramToKey } from '../key-param.js';
import { route, routeRevision } from '../route.js';
import { ActionNotice } from './action-notice.js';
import { DeletePrefix, ExportKeys, ImportKeys } from './changes/folder-dialogs.js';
import { NewKey } from './changes/key-dialogs.js';
import { KeyTree } from './tree/key-tree.js';
import { buildTreeQuery } from './tree/tree-query.js';
import { KeyView } from './value/key-view.js';

export function KeysPage(): VNode {
  const isSelected = (route.value.params['key'] ?? '') !== '';
  return (
    <OwnPermissionsProvider>
      <Page title="Keys" actions={<FolderActions />}>
        <TimeBar />
        <ActionNotice />
        <div class={isSelected ? 'keys one-key' : 'keys'}>
          <KeyTree />
          <KeyView />
        </div>
      </Page>
    </OwnPermissionsProvider>
  );
}

/** The actions for the current folder: create a key, import, export and delete. */
export function FolderActions(): VNode {
  /** The dialog stays bound to its folder, even if the URL changes. */
  const [dialog, setDialog] = useState<VNode | null>(null);
  const { at = '', find = '' } = route.value.params;
  const { prefix, glob } = buildTreeQuery(paramToKey(at), find);
  const listed = { at: keyToParam(prefix), pattern: glob.length === 0 ? '' : find };
  const isLatest = routeRevision() === 0;
  const writeButtonProps = useWriteButton(prefixSelection(paramToKey(at)));
  const deleteButtonProps = useWriteButton(prefixSelection(prefix));
  const props = { at, onClose: () => setDialog(null) };
  const button = (label: string, opened: VNode, attributes: object = writeButtonProps): VNode => (
    <button type="button" {...attributes} onClick={() => setDialog(opened)}>
      {label}
    </button>
  );
  return (
    <>
      {isLatest && button('New key', <NewKey {...props} />)}
      {isLatest && button('Import', <ImportKeys {...props} />)}
      {button('Export', <ExportKeys {...props} {...listed} />, {})}
      {isLatest && button('Delete all', <DeletePrefix {...props} {...listed} />, deleteButtonProps)}
      {dialog}
    </>
  );
}
