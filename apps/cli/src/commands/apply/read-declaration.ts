/** Reads the file of `apply` from disk, a pipe or standard input. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { encodeUtf8, fileText } from '@conclave/base';
import { SETTING_FILE_BYTES_MAX, readSettingFile } from '@conclave/sockets';
import { isStandardInput } from '../../shared/input/file-argument.js';
import { describeFileError } from '../../shared/subcommand/errors.js';
import { readAllInput } from '../../shared/terminal/standard-input.js';
import { parseDeclaration, parseUserNames } from './declaration-file.js';
import type { Declaration } from './declaration.js';

/** What a shell substitutes for `<(…)`. */
const DESCRIPTOR_PATH = /^\/(dev|proc\/self)\/fd\//;
const CUT_LINE =
  'the input is a pipe whose last line may have been truncated; end it with a newline, put any "..." on a line of its own, or use a regular file';

export interface DeclarationInput {
  /** The declaration, or all errors in it. */
  readonly declaration: Declaration | string[];
  /** The input is a pipe without an end marker. Most prefixes of a YAML file are valid YAML. */
  readonly mayBeTruncated: boolean;
}

/** With `skipsPasswords`, each password is a placeholder. */
export function readDeclaration(file: string, { skipsPasswords = false } = {}): DeclarationInput {
  const isStdin = isStandardInput(file);
  const directory = isStdin || DESCRIPTOR_PATH.test(file) ? '.' : path.dirname(file);
  const readPassword = (name: string): Uint8Array => readSettingFile(path.resolve(directory, name));
  try {
    const bytes = isStdin ? readAllInput(SETTING_FILE_BYTES_MAX) : readSettingFile(file);
    const isRegular = (isStdin ? fs.fstatSync(0) : fs.statSync(file)).isFile();
    const mayBeTruncated = !isRegular && !hasEndMarker(bytes);
    if (mayBeTruncated && endsWithinLine(bytes)) return { declaration: [CUT_LINE], mayBeTruncated };
    return {
      declaration: parseDeclaration(bytes, skipsPasswords ? () => encodeUtf8('?') : readPassword),
      mayBeTruncated,
    };
  } catch (error) {
    return { declaration: [describeFileError(error)], mayBeTruncated: false };
  }
}

/** The marker is YAML's `...`, or the closing brace of JSON, without which the document is invalid. */
function hasEndMarker(bytes: Uint8Array): boolean {
  const file = fileText(bytes);
  const text = file.ok ? file.text.trim() : '';
  return text.startsWith('{') || text.endsWith('\n...');
}

/** A shortened prefix would grant more access. An end marker that is attached to a value would change it. */
function endsWithinLine(bytes: Uint8Array): boolean {
  const file = fileText(bytes);
  return file.ok && /[^\n]$|\.\.\.\r?\n$/.test(file.text.slice(-5));
}

/** Returns the names of the declared users, or the reason why the file is not valid YAML. */
export function readUserNames(file: string): Set<string> | string {
  return fs.existsSync(file) ? parseUserNames(readSettingFile(file)) : new Set();
}
