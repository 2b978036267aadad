/** Loads the search with its own copy of the Raft library. */
import * as fs from 'node:fs';
import { bundleEntry } from '../build.js';
import type { Mutant } from '../mutants/mutant.js';
import type { explore } from './search.js';

/** Renames private fields to ordinary ones, so that a member's fingerprint includes all of its state. */
export async function loadExplorer(mutant?: Mutant): Promise<typeof explore> {
  using bundle = await bundleEntry('tools/sim/explore/search.ts', mutant);
  const code = fs.readFileSync(bundle.file, 'utf8').replace(/#(?=[a-z_])/gi, () => '$');
  fs.writeFileSync(bundle.file, code);
  return (require(bundle.file) as { explore: typeof explore }).explore;
}
