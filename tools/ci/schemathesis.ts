/** Installs Schemathesis, which tests the plain HTTP API against its OpenAPI document. */
import * as path from 'node:path';
import { SCHEMATHESIS_FOLDER } from '../../apps/e2e/src/testing/schemathesis.js';
import { install } from './prerequisites.js';

export function installSchemathesis(): boolean {
  const pip = path.join(SCHEMATHESIS_FOLDER, 'bin/pip');
  const requirements = path.join(__dirname, 'schemathesis.txt');
  return (
    install('/usr/bin/python3', ['-m', 'venv', SCHEMATHESIS_FOLDER]) &&
    install(pip, ['install', '--quiet', '--no-deps', '--requirement', requirements])
  );
}
