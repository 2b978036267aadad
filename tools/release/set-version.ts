/** The `version` script. `npm version X` runs it after updating package.json and before committing. */
import { execFileSync } from 'node:child_process';
import { propagateVersion } from '../checks/versions.js';
import { ROOT } from '../workspace/files.js';

propagateVersion(ROOT);
execFileSync('git', ['add', '--update'], { cwd: ROOT });
