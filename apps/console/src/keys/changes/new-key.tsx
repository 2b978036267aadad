/** Creates a key, unless it already exists. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { encodeUtf8, escapeBytes } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { paramToKey } from '../../key-param.js';
import { Dialog } from '../../components/dialog.js';
import { formatBytes, countText } from '../../format/units.js';
import { updateParams } from '../../route.js';
import { requireClient } from '../../session.js';
import { notifySuccess } from '../action-notice.js';
import { Code } from '../edit/code.js';
import type { FolderDialogProps } from './folder-dialog.js';
import { saveKey } from './key-changes.js';
import { NameField } from './key-dialogs.js';
import { findSyntaxError, detectLanguage } from '../edit/draft.js';
import {
  LeaseChoice,
  type LeaseSelection,
  isValidSelection,
  resolveLease,
} from './lease-choice.js';

/** Measured from the last keystroke. */
const VALIDATION_DELAY_MS = 400;

export function NewKey({ at, onClose }: FolderDialogProps): VNode {
  const [name, setName] = useState(at);
  const [file, setFile] = useState<File | null>(null);
  const [selection, setSelection] = useState<LeaseSelection>({ type: 'none' });
  const text = useRef('');
  const [problem, setProblem] = useState<string | null>(null);
  const check = useRef<ReturnType<typeof setTimeout>>(undefined);
  const typed = (value: string): void => {
    text.current = value;
    clearTimeout(check.current);
    check.current = setTimeout(
      () => void validateValue(name, value).then(setProblem),
      VALIDATION_DELAY_MS,
    );
  };
  const run = async (): Promise<void> => {
    const key = paramToKey(name);
    const client = requireClient();
    const value =
      file === null ? encodeUtf8(text.current) : new Uint8Array(await file.arrayBuffer());
    const lease = await resolveLease(client, selection);
    const done = await saveKey(client, { key, value, base: null, lease });
    if (!done.isSaved) {
      const message = `Key ${escapeBytes(key)} already exists. Choose another name, or edit that key.`;
      throw new ClientError('already-exists', message);
    }
    updateParams({ key: name });
    notifySuccess(`Created at revision ${countText(done.revision)}`);
  };
  return (
    <Dialog
      title="New key"
      isWide
      isReady={name !== '' && isValidSelection(selection)}
      action={{ name: 'Create', run }}
      onClose={onClose}
    >
      <NameField label="Key" name={name} onChange={setName} />
      {file === null ? (
        <div class="new-value">
          Value
          <Code text="" language="text" label="Value" onChange={typed} />
          {problem !== null && <p class="warn-text">{problem}</p>}
        </div>
      ) : (
        <p>
          The value will be read from <b>{file.name}</b> ({formatBytes(file.size)}).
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
      <LeaseChoice selection={selection} onChange={setSelection} />
    </Dialog>
  );
}

/** Returns a syntax warning, or null. A warning does not prevent saving. */
async function validateValue(name: string, text: string): Promise<string | null> {
  const language = detectLanguage(name, text);
  const problem = text === '' ? null : await findSyntaxError(text, language);
  return problem === null ? null : `Invalid ${language === 'json' ? 'JSON' : 'YAML'}: ${problem}`;
}
