/** Restores a previous value, unless the key changes after the preview. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { escapeBytes } from '@conclave/base';
import { type Client, ClientError, type Entry, put, when } from '@conclave/sdk';
import { useQuery } from '../query.js';
import { Dialog } from '../components/dialog.js';
import { QueryView } from '../components/query-view.js';
import { countText } from '../format/units.js';
import { requireClient } from '../session.js';
import { ValueDiff } from '../components/value-diff.js';

interface RestoreProps {
  /** The version to restore. */
  readonly entry: Entry;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function RestoreDialog({ entry, onClose, onDone }: RestoreProps): VNode {
  const [tries, setTries] = useState(0);
  const now = useQuery(
    async (client) => ({ entry: await client.kv.get(entry.keyBytes) }),
    [escapeBytes(entry.keyBytes), tries],
  );
  const run = async (): Promise<void> => {
    if (now.value === null) return;
    if (await tryRestore(requireClient(), entry, now.value.entry)) return onDone();
    setTries(tries + 1);
    const text = 'Another client modified the key. Review the updated diff and try again.';
    throw new ClientError('conflict', text);
  };
  const isDeleted = now.value?.entry === null;
  return (
    <Dialog
      title={isDeleted ? 'Restore deleted key' : 'Restore previous value'}
      isWide
      isReady={now.value !== null}
      action={{ name: 'Restore', run }}
      onClose={onClose}
    >
      <p>
        This sets <code>{escapeBytes(entry.keyBytes)}</code> to its value at revision{' '}
        {countText(entry.revision)}.
        {isDeleted &&
          entry.lease !== 0n &&
          ' The key is restored without its lease, so it will not expire.'}
      </p>
      <QueryView query={now}>
        {({ entry: current }) => <ValueDiff before={current?.value ?? null} after={entry.value} />}
      </QueryView>
    </Dialog>
  );
}

/** Returns false if the key has changed since `seen` was read. */
async function tryRestore(client: Client, entry: Entry, seen: Entry | null): Promise<boolean> {
  const key = entry.keyBytes;
  const result = await client.kv.txn({
    if: [when(key).revision.is(seen?.revision ?? 0)],
    do: [put(key, entry.value, seen === null ? {} : { keepLease: true })],
  });
  return result.succeeded;
}
