/** The location of Schemathesis, which CI installs from `tools/ci/schemathesis.txt`. */
import { join } from 'node:path';
import { REPO_ROOT } from './paths.js';

export const SCHEMATHESIS_FOLDER = join(REPO_ROOT, '.nx/schemathesis');
export const SCHEMATHESIS = join(SCHEMATHESIS_FOLDER, 'bin/schemathesis');
