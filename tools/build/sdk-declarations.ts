/** Compiles the SDK's declaration files, which the client package and its API reference are made from. */
import { execFileSync } from 'node:child_process';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';

export function compileSdk(): void {
  const compiler = path.join(ROOT, 'node_modules/.bin/tsc');
  execFileSync(compiler, ['-b', 'libs/client/sdk'], { cwd: ROOT, stdio: 'inherit' });
}
