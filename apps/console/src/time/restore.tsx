/** Gives a key the value that it had, unless somebody changed it while one was looking. */
import { useState } from 'preact/hooks';
import type { VNode } from 'preact';
import { shownBytes } from '@conclave/base';
import { type Client, ClientError, type Entry, put, when } from '@conclave/sdk';
import { useAsked } from '../asked.js';
import { Dialog } from '../parts/dialog.js';
import { Shown } from '../parts/failure.js';
import { countText } from '../parts/units.js';
import { openClient } from '../session.js';
import { ValueChange } from '../parts/value-change.js';

interface RestoreProps {
  /** As it was. */
  readonly entry: Entry;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function Restore({ entry, onClose, onDone }: RestoreProps): VNode {
  const [tries, setTries] = useState(0);
  const now = useAsked(
    async (client) => ({ entry: await client.kv.get(entry.keyBytes) }),
    [shownBytes(entry.keyBytes), tries],
  );
  const run = async (): Promise<void> => {
    if (now.value === null) return;
    if (await isRestored(openClient(), entry, now.value.entry)) return onDone();
    setTries(tries + 1);
    const text = 'Another client modified the key. Review the updated diff and try again.';
    throw new ClientError('conflict', text);
  };
  const isBack = now.value?.entry === null;
  return (
    <Dialog
      title={isBack ? 'Restore deleted key' : 'Restore previous value'}
      isWide
      isReady={now.value !== null}
      action={{ name: 'Restore', run }}
      onClose={onClose}
    >
      <p>
        This sets <code>{shownBytes(entry.keyBytes)}</code> to its value at revision{' '}
        {countText(entry.revision)}.
        {isBack &&
          entry.lease !== 0n &&
          ' The key is restored without its lease, so it will not expire.'}
      </p>
      <Shown of={now}>
        {({ entry: current }) => (
          <ValueChange before={current?.value ?? null} after={entry.value} />
        )}
      </Shown>
    </Dialog>
  );
}

/** False: it is not as it was `seen` any more. */
async function isRestored(client: Client, entry: Entry, seen: Entry | null): Promise<boolean> {
  const key = entry.keyBytes;
  const result = await client.kv.txn({
    if: [when(key).revision.is(seen?.revision ?? 0)],
    do: [put(key, entry.value, seen === null ? {} : { keepLease: true })],
  });
  return result.succeeded;
}
