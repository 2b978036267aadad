/** Hangs a key on a lease, or takes it off; its value is written anew. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { shownBytes } from '@conclave/base';
import { Dialog } from '../../parts/dialog.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import { changeLease } from './key-changes.js';
import type { KeyDialogProps } from './key-dialogs.js';
import { LeaseChoice, type LeaseWish, isWhole, leaseOf } from './lease-choice.js';

export function ChangeLease({ entry, onClose }: KeyDialogProps): VNode {
  const { lease } = entry;
  const [wish, setWish] = useState<LeaseWish>(
    lease === 0n ? { type: 'none' } : { type: 'old', id: lease },
  );
  const run = async (): Promise<void> => {
    const client = openClient();
    const id = await leaseOf(client, wish);
    await changeLease(client, entry, id);
    say(id === 0n ? 'Key detached from its lease' : 'Key attached to the lease');
  };
  return (
    <Dialog
      title="Change lease"
      isReady={isWhole(wish)}
      action={{ name: 'Apply', run }}
      onClose={onClose}
    >
      <p>
        <code>{shownBytes(entry.keyBytes)}</code>
      </p>
      <LeaseChoice wish={wish} onChange={setWish} />
    </Dialog>
  );
}
