/** Previews and deletes all keys with a prefix. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type ListResult, prefix } from '@conclave/sdk';
import { useQuery } from '../../query.js';
import { paramToKey } from '../../key-param.js';
import { Dialog } from '../../components/dialog.js';
import { QueryView } from '../../components/query-view.js';
import { countOf } from '../../format/units.js';
import { updateParams } from '../../route.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { type FolderDialogProps, describePrefix } from './folder-dialog.js';
import { KeyNames } from '../../components/key-names.js';
import { type DeletionProgress, deletePrefix } from './prefix-deletion.js';

const PREVIEW_KEYS = 10;
/** Deleting more keys than this requires typing their number. */
const CONFIRMATION_THRESHOLD = 10;

export function DeletePrefix({ at, onClose }: FolderDialogProps): VNode {
  const range = prefix(paramToKey(at));
  const query = useQuery(
    (client) => client.kv.list(range, { keysOnly: true, limit: PREVIEW_KEYS }),
    [at],
  );
  const [typed, setTyped] = useState('');
  const [done, setDone] = useState<DeletionProgress | null>(null);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const { value } = query;
  const count = value?.count ?? 0;
  const confirmation = count > CONFIRMATION_THRESHOLD ? String(count) : '';
  const run = async (): Promise<void> => {
    if (value === null) return;
    const { revision } = value;
    const { signal } = stop.current;
    const all = await deletePrefix(requireClient(), { range, revision }, setDone, signal);
    updateParams({ key: '' });
    notifySuccess(...resultMessage(all, at, signal.aborted));
  };
  return (
    <Dialog
      title={at === '' ? 'Delete all keys' : `Delete all keys ${describePrefix(at)}`}
      isReady={count > 0 && typed.replace(/[,\s]/g, '') === confirmation}
      action={{
        name: count === 0 ? 'Delete' : `Delete ${countOf(count, 'key')}`,
        isDestructive: true,
        run,
      }}
      onClose={onClose}
    >
      <QueryView query={query}>{(found) => <DeletionPreview found={found} at={at} />}</QueryView>
      {confirmation !== '' && (
        <label>
          Type {confirmation} to confirm
          <input
            value={typed}
            inputmode="numeric"
            autocomplete="off"
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
      )}
      {done !== null && (
        <div role="status">
          {countOf(done.deleted, 'key')} deleted so far. Cancel to keep the remaining keys.
          <progress
            aria-label="Deletion progress"
            value={done.deleted + done.skipped}
            max={count}
          />
        </div>
      )}
    </Dialog>
  );
}

function DeletionPreview({
  found,
  at,
}: {
  readonly found: ListResult;
  readonly at: string;
}): VNode {
  const { entries, count } = found;
  if (count === 0) return <p>There are no keys {describePrefix(at)}.</p>;
  return (
    <div class="stack">
      <p>
        This deletes {countOf(count, 'key')}
        {at === '' && ', which is every key in the cluster'}. Keys written after this dialog opened
        are not deleted.
      </p>
      <KeyNames of={entries.map(({ keyBytes }) => keyBytes)} count={count} />
    </div>
  );
}

function resultMessage(
  done: DeletionProgress,
  at: string,
  isStopped: boolean,
): readonly [string, string | null] {
  const { deleted, skipped } = done;
  const text = `Deleted ${countOf(deleted, 'key')} ${describePrefix(at)}`;
  const skippedText = `Skipped ${countOf(skipped, 'key')} that changed after the preview`;
  if (isStopped) return [text, 'Canceled. The remaining keys were not deleted.'];
  return [text, skipped === 0 ? null : `${skippedText}.`];
}
