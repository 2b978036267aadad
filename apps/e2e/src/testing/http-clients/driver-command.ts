/** The drivers run the same scenarios on the Python and Go clients in `examples/http`. */
import { copyFileSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../paths.js';
import { run } from '../process.js';

/** Builds a driver in `directory`. The command takes the name of a scenario. */
export async function driverCommand(
  language: string,
  directory: string,
): Promise<[string, ...string[]]> {
  const [driver, client] =
    language === 'go' ? ['driver.go', 'conclave.go'] : ['driver.py', 'conclave.py'];
  const cwd = mkdtempSync(join(directory, 'driver-'));
  copyFileSync(join(REPO_ROOT, 'apps/e2e/src/testing/http-clients', driver), join(cwd, driver));
  copyFileSync(join(REPO_ROOT, 'examples/http', client), join(cwd, client));
  if (language !== 'go') return ['/usr/bin/python3', join(cwd, driver)];
  const { code, stderr } = await run('go', ['build', driver, client], { cwd, timeoutMs: 600_000 });
  if (code !== 0) throw new Error(`cannot build ${driver}: ${stderr}`);
  return [join(cwd, 'driver')];
}
