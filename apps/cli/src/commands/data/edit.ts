/**
 * `conclavectl edit KEY`: opens a value in the user's editor, and saves it only if no other client
 * has changed it in the meantime.
 *
 * Invariant: edits are never lost. The temporary file is removed only if it was saved or is
 * unchanged.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { EMPTY_BYTES, equalBytes, escapeBytes } from '@conclave/base';
import {
  type EditForm,
  fromEditorText,
  indentedJson,
  mergeEdits,
  toEditorText,
  unchangedSince,
} from '@conclave/diff-export';
import { EtcdError, type KeyValue, KvService, PutRequest, RangeRequest } from '@conclave/wire';
import type { Environment } from '../../shared/command.js';
import { failureText } from '../../shared/subcommand/errors.js';
import {
  type NativeContext,
  nativeCommand,
  readSingleKey,
} from '../../shared/subcommand/native-command.js';
import { coloursFor } from '../../shared/terminal/output.js';
import { readLine } from '../../shared/terminal/standard-input.js';
import { valueLines } from './change-text.js';
import { keyAt } from './key-pages.js';

export const editCommand = nativeCommand([], async (context) => {
  const { endpoints, environment } = context;
  const key = readSingleKey(context);
  const hex = context.flags.bool('hex');
  const editContext = { ...context, colours: coloursFor(process.stderr.isTTY, environment) };
  const found = await keyAt(endpoints, key, 0);
  const edit = toEditorText(found?.value ?? null, hex);
  if (edit === null) {
    const size = found?.value.length ?? 0;
    throw new Error(
      `the value (${size} bytes) is binary or contains control characters; use --hex to edit it`,
    );
  }
  const isJson = !hex && indentedJson(edit.text) !== null;
  const file = new EditFile(`${escapeBytes(key)}${isJson ? '.json' : ''}`);
  file.text = edit.text;
  const session = new EditSession({ key, file, form: edit.form, isJson }, editContext);
  await session.run({ kv: found, text: edit.text });
});

interface EditTarget {
  readonly key: Uint8Array;
  readonly file: EditFile;
  readonly form: EditForm;
  /** True if the original value was JSON, so the edited one is expected to be. */
  readonly isJson: boolean;
}

/**
 * The starting point of an edit: the key as last read (null if it does not exist) and its text in
 * the editor.
 */
interface EditBase {
  readonly kv: KeyValue | null;
  readonly text: string;
}

class EditSession {
  readonly #edited: EditTarget;
  readonly #context: NativeContext;
  /** The lease that the key had when it was last read. It also applies if the key is deleted meanwhile. */
  #lease = 0n;

  constructor(edited: EditTarget, context: NativeContext) {
    this.#edited = edited;
    this.#context = context;
  }

  /** If there are unsaved edits, the error names their file. */
  async run(base: EditBase): Promise<void> {
    const { file } = this.#edited;
    let reason = 'the value was not saved';
    try {
      if (await this.#editUntilDone(base)) return file.remove();
    } catch (error) {
      reason = failureText(error);
      if (reason === EtcdError.LEASE_NOT_FOUND)
        reason =
          "the value was not saved, because the key's lease has expired; use put to create the key again";
    }
    if (file.text === base.text) {
      file.remove();
      throw new Error(reason);
    }
    throw new Error(`${reason}; your edits are in ${file.path}`);
  }

  /** Edits and saves until done. Returns false if the user cancels. */
  async #editUntilDone(first: EditBase): Promise<boolean> {
    let base = first;
    for (;;) {
      const value = await this.#runEditor();
      if (value === null) return false;
      if (equalBytes(value, base.kv?.value ?? EMPTY_BYTES)) {
        this.#context.err.print('no changes made');
        return true;
      }
      const next = await this.#save(value, base);
      if (typeof next === 'boolean') return next;
      base = next;
    }
  }

  /** Runs the editor until it produces a valid value. Returns null if the user cancels. */
  async #runEditor(): Promise<Uint8Array | null> {
    const { file, form, isJson } = this.#edited;
    for (;;) {
      await openEditor(file.path, this.#context.environment);
      const { text } = file;
      const value = fromEditorText(text, form);
      if (typeof value !== 'string') {
        if (!isJson || indentedJson(text) !== null) return value;
        const result = this.#prompt(
          'the value is no longer valid JSON',
          'e: edit again, s: save anyway',
        );
        if (result === 's') return value;
        if (result !== 'e') return null;
      } else if (this.#prompt(value, 'e: edit again') !== 'e') return null;
    }
  }

  /**
   * Returns true if the value was saved, false if the user cancels, or else the base of the next
   * edit.
   */
  async #save(value: Uint8Array, base: EditBase): Promise<boolean | EditBase> {
    const { key, file } = this.#edited;
    let seen = base.kv;
    for (;;) {
      const result = await this.#compareAndSwap(value, seen);
      if (typeof result === 'number') {
        this.#context.out.print(`${escapeBytes(key)} saved at revision ${result}`);
        return true;
      }
      await this.#showOther(seen, result.kv);
      seen = result.kv;
      const choice = this.#prompt('not saved yet', 'e: merge and edit again, o: overwrite');
      if (choice === 'o') continue;
      if (choice !== 'e') return false;
      const theirs = toEditorText(seen?.value ?? null, this.#edited.form.hex)?.text ?? null;
      const both = theirs === null ? null : mergeEdits(base.text, file.text, theirs);
      if (both !== null) file.text = both;
      this.#context.err.print(
        both === null
          ? 'the changes conflict; reopening your version without the other change'
          : 'merged both changes',
      );
      return { kv: seen, text: theirs ?? '' };
    }
  }

  /** Returns the new revision, or the key's current state if it is no longer `seen`. */
  async #compareAndSwap(
    value: Uint8Array,
    seen: KeyValue | null,
  ): Promise<number | { readonly kv: KeyValue | null }> {
    const { key } = this.#edited;
    this.#lease = seen?.lease ?? this.#lease;
    // Naming a lease requires permission for all of its keys, and ignoring it does not.
    const lease = seen === null ? { lease: this.#lease } : { ignoreLease: true };
    const requestPut = PutRequest.create({ key, value, ...lease });
    const requestRange = RangeRequest.create({ key });
    const { succeeded, header, responses } = await this.#context.endpoints.request(KvService.txn, {
      compare: [unchangedSince(key, seen?.modRevision ?? 0)],
      success: [{ request: { $case: 'requestPut', requestPut } }],
      failure: [{ request: { $case: 'requestRange', requestRange } }],
    });
    if (succeeded) return header?.revision ?? 0;
    const response = responses[0]?.response;
    return {
      kv: response?.$case === 'responseRange' ? (response.responseRange.kvs[0] ?? null) : null,
    };
  }

  async #showOther(seen: KeyValue | null, now: KeyValue | null): Promise<void> {
    const { colours } = this.#context;
    const key = escapeBytes(this.#edited.key);
    const what = now === null ? 'deleted' : `changed (revision ${now.modRevision})`;
    this.#context.err.print(
      colours.strong(`${key} was ${what} by another client while you were editing:`),
    );
    // The editor has already shown the whole value.
    const lines = await valueLines(seen, now, { colours, showSecrets: true });
    for (const line of lines) this.#context.err.print(line);
  }

  /** Returns the first letter of the reply, or '' for an empty line or the end of the input. */
  #prompt(what: string, choices: string): string {
    // Name the file before prompting, because Ctrl-C at the prompt exits without a message.
    this.#context.err.print(`${what}; your edits are in ${this.#edited.file.path}`);
    this.#context.err.text(`(${choices}, Enter: cancel) `);
    return readLine().trim().toLowerCase().slice(0, 1);
  }
}

// Runs the user's editor on a temporary file.

const SIGNALS = ['SIGINT', 'SIGQUIT'] as const;
const NO_COMMAND = 127;

/** Only the owner can read the file, because a value may be a secret. */
export class EditFile {
  readonly path: string;

  /** `name` is shown to the user, and its extension selects the editor's syntax highlighting. */
  constructor(name: string) {
    const safe = name.replace(/[^\w.-]+/g, '_').slice(-80);
    this.path = join(mkdtempSync(join(tmpdir(), 'conclavectl-')), safe);
  }

  get text(): string {
    return readFileSync(this.path, 'utf8');
  }

  set text(text: string) {
    writeFileSync(this.path, text, { mode: 0o600 });
  }

  remove(): void {
    rmSync(dirname(this.path), { recursive: true, force: true });
  }
}

/** As in git, `$VISUAL` or `$EDITOR` is a shell command, such as `code --wait`. */
export async function openEditor(path: string, environment: Environment): Promise<void> {
  const editor = environment['VISUAL'] || environment['EDITOR'] || 'vi';
  const isWindows = process.platform === 'win32';
  // The editor shares the terminal, so these signals are meant for it.
  const ignore = (): void => undefined;
  for (const name of SIGNALS) process.on(name, ignore);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      const child = isWindows
        ? spawn(`${editor} "${path}"`, { shell: true, stdio: 'inherit' })
        : spawn('sh', ['-c', `${editor} "$@"`, editor, path], { stdio: 'inherit' });
      child.on('error', reject);
      child.on('close', resolve);
    });
    if (code === NO_COMMAND) {
      throw new Error(`editor not found: ${editor}; set VISUAL or EDITOR to an installed editor`);
    }
    if (code === null) throw new Error(`editor ${editor} was killed by a signal`);
    if (code !== 0) throw new Error(`editor ${editor} exited with status ${code}`);
  } finally {
    for (const name of SIGNALS) process.off(name, ignore);
  }
}
