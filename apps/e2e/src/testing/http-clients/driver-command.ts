/** The drivers run the same scenarios on the Python and Go clients in `examples/http`. */
import { copyFileSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { buildGoProgram } from '../go-program.js';
import { REPO_ROOT } from '../paths.js';

/** Builds a driver in `directory`. The command takes the name of a scenario. */
export async function driverCommand(
  language: string,
  directory: string,
): Promise<[string, ...string[]]> {
  if (language === 'go') return [await buildGoProgram(join(__dirname, 'driver.go'), directory)];
  const [driver, client] = ['driver.py', 'conclave.py'];
  const cwd = mkdtempSync(join(directory, 'driver-'));
  copyFileSync(join(REPO_ROOT, 'apps/e2e/src/testing/http-clients', driver), join(cwd, driver));
  copyFileSync(join(REPO_ROOT, 'examples/http', client), join(cwd, client));
  return ['/usr/bin/python3', join(cwd, driver)];
}
