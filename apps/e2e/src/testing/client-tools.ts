/** The tools that CI installs from `tools/ci/client-tools.txt` for the Python and shell clients. */
import { join } from 'node:path';
import { REPO_ROOT } from './paths.js';

export const CLIENT_TOOLS = join(REPO_ROOT, '.nx/client-tools');
/** Has the Python package's build backend and dependencies, so that a test can install it offline. */
export const CLIENT_WHEELS = join(CLIENT_TOOLS, 'wheels');
/** An interpreter that has the Python client's dependencies, but not the client. */
export const CLIENT_PYTHON = join(CLIENT_TOOLS, 'bin/python3');
/** Runs `CLIENT_PYTHON` with the client of this checkout. */
export const PYTHON_WITH_CLIENT = [
  'env',
  `PYTHONPATH=${join(REPO_ROOT, 'libs/client/python')}`,
  CLIENT_PYTHON,
] as const;
