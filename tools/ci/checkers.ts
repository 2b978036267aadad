/** Builds the third-party checkers that `checkers/go.mod` pins. */
import * as path from 'node:path';
import { type Checker, checkerProgram } from '../../apps/e2e/src/testing/checkers.js';
import { install, installGo } from './prerequisites.js';

const MODULE = path.join(__dirname, 'checkers');
const PACKAGES: Record<Checker, string> = {
  h2spec: 'github.com/summerwind/h2spec/cmd/h2spec',
  porcupine: './porcupine',
  x509: './x509',
};

export function installCheckers(): boolean {
  if (!installGo()) return false;
  return (Object.keys(PACKAGES) as Checker[]).every((name) => {
    const flags = ['-buildvcs=false', '-ldflags=-s -w', '-o', checkerProgram(name)];
    return install('go', ['-C', MODULE, 'build', ...flags, PACKAGES[name]]);
  });
}
