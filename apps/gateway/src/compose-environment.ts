/** Applies the defaults that docker-compose.yml has only for new stacks. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Environment, withStackToken } from '@conclave/process';

/** `conclavectl compose setup-stack` creates the file. The operator's value applies even if it is empty. */
export function composeEnvironment(given: Environment): Environment {
  const env = withStackToken(given);
  const { STACK_DEFAULTS_DIR: directory, STACK_GATEWAY_URLS: urls } = env;
  if (directory === undefined || !existsSync(join(directory, 'advertises'))) return env;
  return { CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS: urls, ...env };
}
