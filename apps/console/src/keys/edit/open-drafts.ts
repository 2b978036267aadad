/**
 * What somebody is typing, by key: it stays while they look at other keys, and goes when it is saved or
 * given up.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import type { Entry } from '@conclave/sdk';
import { keyToParam } from '../../key-param.js';
import { session } from '../../session.js';
import { type DraftForm, type Language, toDraft } from './draft.js';
import { detectValueKind } from '../value/value-kind.js';

export interface OpenDraft {
  /** The key as it was read; what is saved takes its place, and no other's. Null: it was not there. */
  readonly base: Entry | null;
  readonly form: DraftForm;
  readonly language: Language;
  /** Of the base, in this form. */
  readonly baseText: string;
  /** As it is typed: changed in place, for nothing else on the page depends on it. */
  text: string;
}

const open = signal<ReadonlyMap<string, OpenDraft>>(new Map());
export const drafts: ReadonlySignal<ReadonlyMap<string, OpenDraft>> = open;

export function beginDraft(entry: Entry): void {
  const { text, form } = toDraft(entry.value);
  const kind = detectValueKind(entry.value);
  const language = kind === 'json' || kind === 'yaml' ? kind : 'text';
  setDraft(entry.keyBytes, { base: entry, form, language, baseText: text, text });
}

/** Null: it is saved, or given up. */
export function setDraft(key: Uint8Array, draft: OpenDraft | null): void {
  const next = new Map(open.value);
  if (draft === null) next.delete(keyToParam(key));
  else next.set(keyToParam(key), draft);
  open.value = next;
}

/** What one has typed, and read, is not for whoever logs in next. */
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
