/**
 * Builds a fault shim and prints its path. Exits with code 3 if gcc is missing or the system is not Linux.
 *
 *   node tools/run.cjs tools/fault-injection/build.ts OUTPUT.so [disk|clock]
 */
import { spawnSync } from 'node:child_process';
import * as path from 'node:path';

const [output = 'faults.so', kind = 'disk'] = process.argv.slice(2);
if (process.platform !== 'linux' || spawnSync('gcc', ['--version']).status !== 0) {
  console.error('the fault shim requires Linux and gcc');
  process.exit(3);
}
const flags = ['-shared', '-fPIC', '-O2', '-Wall', '-Wextra', '-Wno-format-truncation'];
const files = ['-o', output, path.join(__dirname, `${kind}-faults.c`), '-ldl', '-lpthread'];
if (spawnSync('gcc', [...flags, ...files], { stdio: 'inherit' }).status !== 0) process.exit(1);
console.log(path.resolve(output));
