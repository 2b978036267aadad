/** Deletes all keys below a prefix, after it has shown how many, and which. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type ListResult, prefix } from '@conclave/sdk';
import { useAsked } from '../../asked.js';
import { paramToKey } from '../../key-text.js';
import { Dialog } from '../../parts/dialog.js';
import { Shown } from '../../parts/failure.js';
import { countOf } from '../../parts/units.js';
import { goWith } from '../../place.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import { type FolderDialogProps, placeWords } from './folder-dialog.js';
import { Names } from '../../parts/names.js';
import { type Deleted, deletePrefix } from './prefix-deletion.js';

/** Shown by name. */
const NAMES = 10;
/** Beyond so many it is typed what goes. */
const UNTYPED_MAX = 10;

export function DeletePrefix({ at, onClose }: FolderDialogProps): VNode {
  const range = prefix(paramToKey(at));
  const asked = useAsked((client) => client.kv.list(range, { keysOnly: true, limit: NAMES }), [at]);
  const [typed, setTyped] = useState('');
  const [done, setDone] = useState<Deleted | null>(null);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const { value } = asked;
  const count = value?.count ?? 0;
  const word = count > UNTYPED_MAX ? String(count) : '';
  const run = async (): Promise<void> => {
    if (value === null) return;
    const { revision } = value;
    const { signal } = stop.current;
    const all = await deletePrefix(openClient(), { range, revision }, setDone, signal);
    goWith({ key: '' });
    say(...wordsOf(all, at, signal.aborted));
  };
  return (
    <Dialog
      title={at === '' ? 'Delete all keys' : `Delete all keys ${placeWords(at)}`}
      isReady={count > 0 && typed.replace(/[,\s]/g, '') === word}
      action={{
        name: count === 0 ? 'Delete' : `Delete ${countOf(count, 'key')}`,
        isRisky: true,
        run,
      }}
      onClose={onClose}
    >
      <Shown of={asked}>{(found) => <WhatGoes found={found} at={at} />}</Shown>
      {word !== '' && (
        <label>
          Type {word} to confirm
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
          <progress aria-label="Deletion progress" value={done.deleted + done.left} max={count} />
        </div>
      )}
    </Dialog>
  );
}

function WhatGoes({ found, at }: { readonly found: ListResult; readonly at: string }): VNode {
  const { entries, count } = found;
  if (count === 0) return <p>There are no keys {placeWords(at)}.</p>;
  return (
    <div class="stack">
      <p>
        This deletes {countOf(count, 'key')}
        {at === '' && ', which is every key in the cluster'}. Keys written after this dialog opened
        are not deleted.
      </p>
      <Names of={entries.map(({ keyBytes }) => keyBytes)} count={count} />
    </div>
  );
}

function wordsOf(done: Deleted, at: string, isStopped: boolean): readonly [string, string | null] {
  const { deleted, left } = done;
  const text = `Deleted ${countOf(deleted, 'key')} ${placeWords(at)}`;
  const kept = `Skipped ${countOf(left, 'key')} that changed after the preview`;
  if (isStopped) return [text, 'Canceled. The remaining keys were not deleted.'];
  return [text, left === 0 ? null : `${kept}.`];
}
