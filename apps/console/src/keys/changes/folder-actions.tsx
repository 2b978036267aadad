/** What can be done where one is in the tree: with all keys below it, or with one that is not there yet. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useWriteButton } from '../../access/own-rights.js';
import { keysBelow } from '../../access/range-words.js';
import { paramToKey } from '../../key-text.js';
import { place, revisionOfPlace } from '../../place.js';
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

interface Question {
  readonly what: keyof typeof DIALOGS;
  readonly at: string;
}

export function FolderActions(): VNode {
  /** With the folder that it was asked for, wherever the address leads meanwhile. */
  const [asked, setAsked] = useState<Question | null>(null);
  const { at = '' } = place.value.params;
  const isNow = revisionOfPlace() === 0;
  const toWrite = useWriteButton(keysBelow(paramToKey(at)));
  const Asked = asked === null ? null : DIALOGS[asked.what];
  const ask = (what: Question['what']): void => setAsked({ what, at });
  return (
    <>
      {isNow && (
        <>
          <button type="button" {...toWrite} onClick={() => ask('new')}>
            New key
          </button>
          <button type="button" {...toWrite} onClick={() => ask('import')}>
            Import
          </button>
        </>
      )}
      <button type="button" onClick={() => ask('export')}>
        Export
      </button>
      {isNow && (
        <button type="button" {...toWrite} onClick={() => ask('delete')}>
          Delete all
        </button>
      )}
      {Asked !== null && asked !== null && <Asked at={asked.at} onClose={() => setAsked(null)} />}
    </>
  );
}
