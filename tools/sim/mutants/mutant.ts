/** The definition of a mutant: a deliberate bug that the tests must detect. */
import * as path from 'node:path';
import { ROOT } from '../../workspace/files.js';

/** Replaces `find`, which must occur exactly once in `file`. */
export interface Patch {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Patch {
  readonly id: string;
  readonly what: string;
  /** Further patches, for a bug that needs more than one change. */
  readonly also?: readonly Patch[];
  /** The number of seeds within which the simulator must detect the bug. */
  readonly limit?: number;
  /** Selects scenarios that are likely to expose the bug. */
  readonly draw?: object;
  /** The names of saved scenarios that must each detect the bug, instead of drawn ones. */
  readonly scripts?: readonly string[];
  /** A path pattern of unit tests that must detect the bug, instead of the simulator. */
  readonly tests?: string;
}

export function patchesOf(mutant: Mutant): Patch[] {
  return [mutant, ...(mutant.also ?? [])];
}

/** Applies the mutant to the text of a file. Throws unless each of its patches matches exactly once. */
export function mutate(mutant: Mutant, absolutePath: string, text: string): string {
  for (const { file, find, replace } of patchesOf(mutant)) {
    if (path.join(ROOT, file) !== absolutePath) continue;
    const parts = text.split(find);
    if (parts.length !== 2) {
      throw new Error(`mutant ${mutant.id}: ${file} has ${parts.length - 1} matches of: ${find}`);
    }
    text = parts.join(replace);
  }
  return text;
}
