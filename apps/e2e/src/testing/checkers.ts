/** The third-party checkers that `.ci/run` builds from `tools/ci/checkers`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

export type Checker = 'h2spec' | 'porcupine' | 'x509';

export function checkerProgram(name: Checker): string {
  return join(__dirname, '../../../../.nx/checkers', name);
}

export function hasChecker(name: Checker): boolean {
  return existsSync(checkerProgram(name));
}
