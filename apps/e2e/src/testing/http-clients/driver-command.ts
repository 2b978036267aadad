/** The drivers run the same scenarios on the Python and Go clients. */
import { join } from 'node:path';
import { PYTHON_WITH_CLIENT } from '../client-tools.js';
import { buildGoProgram } from '../go-program.js';

/** Builds a driver in `directory`. The command takes the name of a scenario. */
export async function driverCommand(
  language: string,
  directory: string,
): Promise<[string, ...string[]]> {
  if (language === 'go') return [await buildGoProgram(join(__dirname, 'driver.go'), directory)];
  return [...PYTHON_WITH_CLIENT, join(__dirname, 'driver.py')];
}
