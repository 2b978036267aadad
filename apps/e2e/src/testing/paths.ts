import { join } from 'node:path';

/**
 * The root of the repository. The chaos runner (`tools/chaos`) bundles this file, and writes its
 * bundle to a folder at the same depth.
 */
export const REPO_ROOT = join(__dirname, '../../../..');

export const TESTDATA_DIR = join(REPO_ROOT, 'apps/e2e/testdata');
