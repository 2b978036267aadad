/** The tools that CI installs from `tools/ci/client-tools.txt` for the Python and shell clients. */
import { join } from 'node:path';
import { REPO_ROOT } from './paths.js';

export const CLIENT_TOOLS = join(REPO_ROOT, '.nx/client-tools');
/** Has the Python package's build backend, so that a test can install the package offline. */
export const CLIENT_WHEELS = join(CLIENT_TOOLS, 'wheels');
