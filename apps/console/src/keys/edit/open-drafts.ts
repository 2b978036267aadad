/** Unsaved edits by key. A draft survives navigation, and lasts until it is saved or discarded. */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { Entry } from '@conclave/sdk';
import { keyToParam } from '../../key-param.js';
import { session } from '../../login-session.js';
import { type DraftForm, type Language, toDraft } from './draft.js';
import { detectValueKind } from '../value/value-kind.js';

export interface OpenDraft {
  /** The entry that was read, or null if there was none. Saving is conditional on its revision. */
  readonly base: Entry | null;
  /** The lease that the key had when it last existed. Saving a deleted key attaches it again. */
  readonly lease: bigint;
  /** Mutated like `text`, so that both are current while a save is in flight. */
  form: DraftForm;
  readonly language: Language;
  /** The text of `base`, in the same form. */
  readonly baseText: string;
  /** Mutated on each keystroke, because only the editor needs to render again. */
  text: string;
}

const open = signal<ReadonlyMap<string, OpenDraft>>(new Map());
export const drafts: ReadonlySignal<ReadonlyMap<string, OpenDraft>> = open;

export function beginDraft(entry: Entry): void {
  const { text, form } = toDraft(entry.value);
  const kind = detectValueKind(entry.value);
  const language = kind === 'json' || kind === 'yaml' ? kind : 'text';
  setDraft(entry.keyBytes, {
    base: entry,
    lease: entry.lease,
    form,
    language,
    baseText: text,
    text,
  });
}

/** A null `draft` removes the key's draft. */
export function setDraft(key: Uint8Array, draft: OpenDraft | null): void {
  const next = new Map(open.value);
  if (draft === null) next.delete(keyToParam(key));
  else next.set(keyToParam(key), draft);
  open.value = next;
}

/** Drafts are discarded when a different user logs in. */
let owner = '';
session.subscribe((now) => {
  if (now.type !== 'open' || now.user === owner) return;
  if (owner !== '') open.value = new Map();
  owner = now.user;
});

addEventListener('beforeunload', (event) => {
  const isTyped = [...open.value.values()].some(({ text, baseText }) => text !== baseText);
  if (isTyped) event.preventDefault();
});
