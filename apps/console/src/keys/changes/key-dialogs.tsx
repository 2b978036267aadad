/** Dialogs that create, copy, move and delete a key, and change its lease. */
import { equalBytes, escapeBytes, hexId } from '@conclave/base';
import { type Client, ClientError, type Entry } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Checkbox, Field, Select } from '../../components/controls.js';
import { Dialog, type DialogAction } from '../../components/dialog.js';
import { useDebounced } from '../../components/hooks.js';
import { countText, formatBytes } from '../../format/units.js';
import { fieldToParam, keyToParam, paramToField, paramToKey } from '../../key-param.js';
import { useQuery } from '../../query.js';
import { updateParams } from '../../route.js';
import { notifySuccess } from '../action-notice.js';
import { Code } from '../edit/code.js';
import {
  VERBATIM,
  detectLanguage,
  encodeText,
  findSyntaxError,
  formAfterCrlfPaste,
} from '../edit/draft.js';
import { LineEndChoice } from '../edit/line-end-choice.js';
import type { FolderDialogProps } from './folder-dialogs.js';
import { changeLease, copyKey, deleteKey, moveKey, saveKey } from './key-changes.js';

export interface KeyDialogProps {
  /** The entry at the time the dialog was opened. */
  readonly entry: Entry;
  readonly onClose: () => void;
}

export function CopyOrMoveKey({
  verb,
  entry,
  onClose,
}: KeyDialogProps & { readonly verb: 'Copy' | 'Move' }): VNode {
  const { keyBytes: key, lease } = entry;
  const [name, setName] = useState(keyToParam(key));
  const [keepsLease, setKeepsLease] = useState(false);
  const to = paramToKey(name);
  const isMove = verb === 'Move';
  const run: DialogAction = async (client) => {
    const revision = await (isMove
      ? moveKey(client, entry, to)
      : copyKey(client, entry, { to, keepsLease }));
    updateParams({ key: name });
    const done = isMove ? 'Moved' : 'Copied';
    notifySuccess(`${done} from ${escapeBytes(key)} at revision ${countText(revision)}`);
  };
  const isReady = to.length > 0 && !equalBytes(to, key);
  return (
    <Dialog title={`${verb} key`} isReady={isReady} action={{ name: verb, run }} onClose={onClose}>
      <NameField label="Destination key" name={name} onChange={setName} />
      {isMove && (
        <p class="muted">
          The original key is deleted. Its history remains under the original name.
        </p>
      )}
      {!isMove && lease !== 0n && (
        <Checkbox checked={keepsLease} onChange={setKeepsLease}>
          Attach the copy to the same lease
        </Checkbox>
      )}
    </Dialog>
  );
}

export function DeleteKey({ entry, onClose }: KeyDialogProps): VNode {
  const { keyBytes: key } = entry;
  const run: DialogAction = async (client) => {
    const revision = await deleteKey(client, entry);
    notifySuccess(
      `Deleted ${escapeBytes(key)} at revision ${countText(revision)}`,
      'You can restore the key from the History page until the next compaction.',
    );
  };
  return (
    <Dialog
      title="Delete key"
      action={{ name: 'Delete', isDestructive: true, run }}
      onClose={onClose}
    >
      <p>
        Delete <code>{escapeBytes(key)}</code>? If another client modifies the key before you
        confirm, it is not deleted.
      </p>
    </Dialog>
  );
}

interface NameFieldProps {
  readonly label: string;
  /** Encoded as a URL parameter. */
  readonly name: string;
  readonly onChange: (name: string) => void;
}

export function NameField({ label, name, onChange }: NameFieldProps): VNode {
  const onInput = (text: string): void => onChange(fieldToParam(text, name));
  return (
    <Field
      label={label}
      class="mono"
      value={paramToField(name)}
      required
      autofocus
      onInput={onInput}
    />
  );
}

/** Attaches a key to a lease, or detaches it. This rewrites the key's value. */
export function ChangeLease({ entry, onClose }: KeyDialogProps): VNode {
  const { lease } = entry;
  const [selection, setSelection] = useState<LeaseSelection>(
    lease === 0n ? { type: 'none' } : { type: 'existing', id: lease },
  );
  const run: DialogAction = async (client) => {
    const id = await resolveLease(client, selection);
    await changeLease(client, entry, id);
    notifySuccess(id === 0n ? 'Key detached from its lease' : 'Key attached to the lease');
  };
  return (
    <Dialog
      title="Change lease"
      isReady={isValidSelection(selection)}
      action={{ name: 'Apply', run }}
      onClose={onClose}
    >
      <p>
        <code>{escapeBytes(entry.keyBytes)}</code>
      </p>
      <LeaseChoice selection={selection} onChange={setSelection} />
    </Dialog>
  );
}

// Selects the lease for a key: none, a new one or an existing one.

export type LeaseSelection =
  | { readonly type: 'none' }
  | { readonly type: 'new'; readonly seconds: number }
  | { readonly type: 'existing'; readonly id: bigint };

const DEFAULT_TTL_SECONDS = 3_600;
/** The maximum number of existing leases to offer. */
const LEASES_MAX = 100;

interface LeaseChoiceProps {
  readonly selection: LeaseSelection;
  readonly onChange: (selection: LeaseSelection) => void;
}

export function LeaseChoice({ selection, onChange }: LeaseChoiceProps): VNode {
  const { value: leases } = useQuery((client) => client.leases.list(), []);
  const shown = (leases ?? []).slice(0, LEASES_MAX);
  if (selection.type === 'existing' && !shown.includes(selection.id)) shown.unshift(selection.id);
  const options = shown.map((id) => [String(id), `Lease ${hexId(id)}`] as const);
  const choose = (choice: string): void => {
    if (choice === 'none') onChange({ type: 'none' });
    else if (choice === 'new') onChange({ type: 'new', seconds: DEFAULT_TTL_SECONDS });
    else onChange({ type: 'existing', id: BigInt(choice) });
  };
  return (
    <div class="row">
      <label class="check">
        Lease
        <Select
          value={selection.type === 'existing' ? String(selection.id) : selection.type}
          options={[['none', 'None (never expires)'], ['new', 'New lease'], ...options]}
          onChange={choose}
        />
      </label>
      {selection.type === 'new' && (
        <label class="check">
          <input
            type="number"
            min="1"
            max="9000000000"
            required
            aria-label="TTL in seconds"
            value={selection.seconds}
            onInput={(event) =>
              onChange({ type: 'new', seconds: event.currentTarget.valueAsNumber })
            }
          />
          seconds (TTL)
        </label>
      )}
    </div>
  );
}

export function isValidSelection(selection: LeaseSelection): boolean {
  return selection.type !== 'new' || selection.seconds >= 1;
}

/** Returns the lease ID, or 0n for none. A new lease is granted, but not kept alive. */
export async function resolveLease(client: Client, selection: LeaseSelection): Promise<bigint> {
  if (selection.type === 'none') return 0n;
  if (selection.type === 'existing') return selection.id;
  const request = { TTL: Math.ceil(selection.seconds) };
  return (await client.request(LeaseService.leaseGrant, request)).ID;
}

// Creates a key, unless it already exists.

/** Measured from the last keystroke. */
const VALIDATION_DELAY_MS = 400;

export function NewKey({ at, onClose }: FolderDialogProps): VNode {
  const [name, setName] = useState(at);
  const [file, setFile] = useState<File | null>(null);
  const [selection, setSelection] = useState<LeaseSelection>({ type: 'none' });
  const text = useRef('');
  const [form, setForm] = useState(VERBATIM);
  const [problem, setProblem] = useState<string | null>(null);
  const [, validate] = useDebounced(VALIDATION_DELAY_MS, (value: string) => {
    void validateValue(name, value).then(setProblem);
  });
  const typed = (value: string): void => validate((text.current = value));
  const run: DialogAction = async (client) => {
    const key = paramToKey(name);

    const value =
      file === null ? encodeText(text.current, form) : new Uint8Array(await file.arrayBuffer());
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
          <Code
            text={text.current}
            language="text"
            label="Value"
            onChange={typed}
            onCrlfPaste={() => setForm(formAfterCrlfPaste(form, ''))}
          />
          <LineEndChoice form={form} onChange={setForm} />
          {problem !== null && <p class="warn-text">{problem}</p>}
        </div>
      ) : (
        <p>
          The value will be read from <b>{file.name}</b> ({formatBytes(file.size)}).
        </p>
      )}
      <label class="file">
        {file === null ? 'Load value from file' : 'Choose another file'}
        <input type="file" onChange={(event) => setFile(event.currentTarget.files?.[0] ?? null)} />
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
