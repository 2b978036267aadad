/** The Keys page: the key tree and the selected key. Small screens show one at a time. */
import type { VNode } from 'preact';
import { OwnPermissionsProvider } from '../access/own-permissions.js';
import { Page } from '../components/layout.js';
import { TimeBar } from '../components/time-bar.js';
import { route } from '../route.js';
import { FolderActions } from './changes/folder-actions.js';
import { ActionNotice } from './action-notice.js';
import { KeyTree } from './tree/key-tree.js';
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
