/** Adapts the variables that a member receives from the Compose files, which pass `.env` to every server. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Environment, withStackToken } from '@conclave/process';
import { writeFileDurablySync } from '@conclave/storage/files';

/** These belong to Compose and to the other servers, so the member must not report them as unrecognized. */
const FOREIGN = /^CONCLAVE_(IMAGE|TOKEN|NETWORK|BACKUP_VOLUME|DISCOVERY_FIXED_SIZE|GATEWAY_.*)$/;

/** The stream gets 4 GiB of the 10 GiB in nats.conf. An existing one keeps its settings. */
const FEED_DEFAULTS = {
  FEED_NATS: 'nats://nats:4222',
  FEED_NATS_TOKEN_FILE: '/stack/nats-token',
  FEED_STREAM_MAX_BYTES: '4294967296',
};

/**
 * `STACK_DIR` is the `stack` volume of docker-compose.yml, whose files select the member's defaults
 * (`conclavectl compose setup-stack`). They do not apply if an override file has given the member arguments.
 */
export function composeEnvironment(args: readonly string[], given: Environment): Environment {
  if (given['CONCLAVECTL_DEPLOYMENT'] !== 'compose') return given;
  const env = Object.fromEntries(
    Object.entries(withStackToken(given)).filter(([name]) => !FOREIGN.test(name)),
  );
  const stack = given['STACK_DIR'];
  if (stack === undefined) return env;
  // The previous release's Compose file passes these, whatever else the operator has set.
  for (const [name, value] of Object.entries(FEED_DEFAULTS)) {
    if (env[`ETCD_${name}`] === value) delete env[`ETCD_${name}`];
  }
  if (args.some((arg) => arg !== '--dry-run')) {
    if (args.some((arg) => /^--?data-dir\b/.test(arg))) {
      return { ...env, CONCLAVE_DATA_DIR: undefined, ETCD_DATA_DIR: undefined };
    }
    return env;
  }
  const setting = (name: string) => env[`CONCLAVE_${name}`] || env[`ETCD_${name}`];
  const defaults: Record<string, string> = { METRICS: 'extensive' };
  // An empty value turns the feed off.
  if (env['CONCLAVE_FEED_NATS'] === undefined && env['ETCD_FEED_NATS'] === undefined) {
    Object.assign(defaults, FEED_DEFAULTS);
    if (fs.existsSync(path.join(stack, 'nats-tls')))
      defaults['FEED_NATS_CA_FILE'] = '/certs/ca.crt';
  }
  // After a recovery, any of the five may be the last to rejoin.
  if (env['COMPOSE_PROFILES']?.includes('five-members')) defaults['GROW_TO'] = '5';
  const compacts = compactsByDefault(stack, setting('DATA_DIR') ?? '');
  if (compacts && setting('AUTO_COMPACTION_MODE') !== 'revision') {
    defaults['AUTO_COMPACTION_RETENTION'] = '1h';
  }
  for (const [name, value] of Object.entries(defaults)) {
    if (!setting(name)) env[`CONCLAVE_${name}`] = value;
  }
  return env;
}

/** Data that was copied into a new stack keeps its history, on all members. */
function compactsByDefault(stack: string, dataDir: string): boolean {
  const [startedEmpty, compacts] = [
    path.join(dataDir, '.started-empty'),
    path.join(stack, 'compacts'),
  ];
  if (!fs.existsSync(path.join(dataDir, 'member'))) writeFileDurablySync(startedEmpty, '');
  if (!fs.existsSync(startedEmpty)) fs.rmSync(compacts, { force: true });
  return fs.existsSync(compacts);
}
