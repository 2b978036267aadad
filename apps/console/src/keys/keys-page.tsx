/** The keys of the cluster on the left, what one holds on the right; on a phone one of the two. */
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
