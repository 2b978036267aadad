/** Runs the checks that the compiler, the linter and the formatter do not cover, and prints all problems. */
import { ROOT } from '../workspace/files.js';
import { checkBoundaries } from './boundaries.js';
import { checkImportCycles } from './cycles.js';
import { checkDocLinks } from './doc-links.js';
import { checkInternalsLinks } from './internals-links.js';
import { checkReferences } from './references.js';
import { checkStyle } from './style.js';
import { checkFeatureNumber, checkVersions } from './versions.js';

const CHECKS = {
  'package boundaries': checkBoundaries,
  'import cycles': checkImportCycles,
  'coding style': checkStyle,
  'file references': checkReferences,
  'documentation links': checkDocLinks,
  'links to internals': checkInternalsLinks,
  versions: checkVersions,
  'feature number': checkFeatureNumber,
};

for (const [name, check] of Object.entries(CHECKS)) {
  const problems = check(process.argv[2] ?? ROOT);
  console.log(`${problems.length === 0 ? 'ok  ' : 'FAIL'}  ${name}`);
  for (const problem of problems) console.log(`      ${problem}`);
  if (problems.length > 0) process.exitCode = 1;
}
