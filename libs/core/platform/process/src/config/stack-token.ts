/**
 * The discovery token that `conclavectl compose setup-stack` generates for a new stack. Compose
 * cannot read it from a volume, so its files name a default token, which each server replaces. A stack
 * without the file keeps that one.
 */
import { existsSync } from 'node:fs';
import { readSettingFile } from '@conclave/sockets';
import type { Environment } from '../flags/server-settings.js';

const DEFAULT_TOKEN = /(?<=^|\/)conclave-compose(?=$|=)/;
const VARIABLES = [
  'CONCLAVE_DISCOVERY',
  'CONCLAVE_GATEWAY_DISCOVERY',
  'CONCLAVE_DISCOVERY_INITIAL_TOKENS',
];

export function withStackToken(env: Environment): Environment {
  const file = env['STACK_TOKEN_FILE'];
  if (!file || !existsSync(file)) return env;
  const token = readSettingFile(file).toString().trim();
  const replaced = VARIABLES.filter((name) => env[name]).map((name) => [
    name,
    env[name]?.replace(DEFAULT_TOKEN, token),
  ]);
  return { ...env, ...Object.fromEntries(replaced) };
}
