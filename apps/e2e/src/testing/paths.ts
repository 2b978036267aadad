import { join } from 'node:path';

/** The root of the repository. */
export const REPO_ROOT = join(__dirname, '../../../..');

export const TESTDATA_DIR = join(REPO_ROOT, 'apps/e2e/testdata');
