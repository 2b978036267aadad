/** Makes a key, unless there is one of that name. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { encodeUtf8, shownBytes } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { paramToKey } from '../../key-text.js';
import { Dialog } from '../../parts/dialog.js';
import { bytesText, countText } from '../../parts/units.js';
import { goWith } from '../../place.js';
import { openClient } from '../../session.js';
import { say } from '../said.js';
import { Code } from '../value/code.js';
import type { FolderDialogProps } from './folder-dialog.js';
import { saveKey } from './key-changes.js';
import { NameField } from './key-dialogs.js';
import { faultOf, languageOf } from '../value/draft.js';
import { LeaseChoice, type LeaseWish, isWhole, leaseOf } from './lease-choice.js';

/** Behind the last letter. */
const CHECK_MS = 400;

export function NewKey({ at, onClose }: FolderDialogProps): VNode {
  const [name, setName] = useState(at);
  const [file, setFile] = useState<File | null>(null);
  const [wish, setWish] = useState<LeaseWish>({ type: 'none' });
  const text = useRef('');
  const [fault, setFault] = useState<string | null>(null);
  const check = useRef<ReturnType<typeof setTimeout>>(undefined);
  const typed = (value: string): void => {
    text.current = value;
    clearTimeout(check.current);
    check.current = setTimeout(() => void wrongIn(name, value).then(setFault), CHECK_MS);
  };
  const run = async (): Promise<void> => {
    const key = paramToKey(name);
    const client = openClient();
    const value =
      file === null ? encodeUtf8(text.current) : new Uint8Array(await file.arrayBuffer());
    const lease = await leaseOf(client, wish);
    const done = await saveKey(client, { key, value, base: null, lease });
    if (!done.isSaved) {
      const taken = `Key ${shownBytes(key)} already exists. Choose another name, or edit that key.`;
      throw new ClientError('already-exists', taken);
    }
    goWith({ key: name });
    say(`Created at revision ${countText(done.revision)}`);
  };
  return (
    <Dialog
      title="New key"
      isWide
      isReady={name !== '' && isWhole(wish)}
      action={{ name: 'Create', run }}
      onClose={onClose}
    >
      <NameField label="Key" name={name} onChange={setName} />
      {file === null ? (
        <div class="new-value">
          Value
          <Code text="" language="text" label="Value" onChange={typed} />
          {fault !== null && <p class="warn-text">{fault}</p>}
        </div>
      ) : (
        <p>
          The value will be read from <b>{file.name}</b> ({bytesText(file.size)}).
        </p>
      )}
      <label class="file">
        {file === null ? 'Load value from file' : 'Choose another file'}
        <input
          type="file"
          onChange={(event) => {
            setFile(event.currentTarget.files?.[0] ?? null);
          }}
        />
      </label>
      <LeaseChoice wish={wish} onChange={setWish} />
    </Dialog>
  );
}

/** Null: nothing. It may be stored all the same. */
async function wrongIn(name: string, text: string): Promise<string | null> {
  const language = languageOf(name, text);
  const fault = text === '' ? null : await faultOf(text, language);
  return fault === null ? null : `Invalid ${language === 'json' ? 'JSON' : 'YAML'}: ${fault}`;
}
