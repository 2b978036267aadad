/** Dialogs that reclaim storage space and disarm the NOSPACE alarm. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type ClusterFacts, isLowOnSpace } from '@conclave/diagnostics';
import { type Client, ClientError } from '@conclave/sdk';
import { Dialog } from '../components/dialog.js';
import { countText } from '../format/units.js';
import { requireClient } from '../session.js';

interface SpaceProps {
  readonly facts: ClusterFacts;
  /** Called when the dialog closes, whether or not the action ran. */
  readonly done: () => void;
}

/**
 * The alarm stays active after space is freed. Offers to disarm it, or to reclaim space if that is
 * still needed.
 */
export function SpaceButton({ facts, done }: SpaceProps): VNode {
  const [isOpen, open, close] = useOpen(done);
  if (!isOpen && isLowOnSpace(facts.members, []))
    return <ReclaimSpaceButton facts={facts} done={done} />;
  return (
    <>
      <button class="small main" onClick={open}>
        Disarm alarm
      </button>
      {isOpen && <AlarmDialog done={close} />}
    </>
  );
}

export function ReclaimSpaceButton({ facts, done }: SpaceProps): VNode {
  const [isOpen, open, close] = useOpen(done);
  return (
    <>
      <button class="small" onClick={open}>
        Reclaim space
      </button>
      {isOpen && <ReclaimSpaceDialog facts={facts} done={close} />}
    </>
  );
}

function useOpen(done: () => void): [isOpen: boolean, open: () => void, close: () => void] {
  const [isOpen, setOpen] = useState(false);
  const close = (): void => {
    setOpen(false);
    done();
  };
  return [isOpen, () => setOpen(true), close];
}

function AlarmDialog({ done }: Pick<SpaceProps, 'done'>): VNode {
  const run = (): Promise<void> => disarm(requireClient());
  return (
    <Dialog title="Disarm the NOSPACE alarm" onClose={done} action={{ name: 'Disarm alarm', run }}>
      <p>
        Storage usage is below the quota. Disarm the alarm so that the cluster accepts writes again.
      </p>
    </Dialog>
  );
}

function ReclaimSpaceDialog({ facts, done }: SpaceProps): VNode {
  const revision = Math.max(...facts.members.map(({ status }) => status?.header?.revision ?? 0));
  const run = (): Promise<void> => reclaimSpace(requireClient(), revision);
  return (
    <Dialog
      title="Compact and defragment"
      onClose={done}
      action={{ name: 'Compact and defragment', isDestructive: true, run }}
    >
      <p>
        This compacts the keyspace to the current revision ({countText(revision)}), defragments
        storage, and disarms any NOSPACE alarm.
      </p>
      <p>
        Compaction keeps current values and permanently deletes history. Clients that watch from an
        earlier revision must resynchronize.
      </p>
      <p class="muted">
        If you need more space, delete unused keys or restart the members with a larger{' '}
        <code>--quota-backend-bytes</code>.
      </p>
    </Dialog>
  );
}

async function reclaimSpace(client: Client, revision: number): Promise<void> {
  try {
    await client.kv.compact(revision, { physical: true, timeoutMs: 60_000 });
  } catch (error) {
    // Another client has already compacted this revision.
    if (!(error instanceof ClientError) || error.code !== 'compacted') throw error;
  }
  await client.maintenance.defragment({ timeoutMs: 60_000 });
  await disarm(client);
}

async function disarm(client: Client): Promise<void> {
  for (const alarm of await client.maintenance.alarms()) {
    if (alarm.type === 'no-space') await client.maintenance.disarm(alarm);
  }
}
