/**
 * All subcommands, in the order of the help. Every start loads these definitions, so they import
 * their implementations only on demand.
 */
import type { Command } from '../shared/command.js';
import { APPLY_COMMANDS } from './apply/definitions.js';
import { AUTH_COMMANDS } from './auth/definitions.js';
import { BACKUP_COMMANDS } from './backup/definitions.js';
import { CERTS_COMMANDS } from './certs/definitions.js';
import { CHECK_COMMANDS } from './check/definitions.js';
import { CLUSTER_COMMANDS } from './cluster/definitions.js';
import { COMPLETION_COMMANDS } from './completion/definitions.js';
import { COMPOSE_COMMANDS } from './compose/definitions.js';
import { DATA_COMMANDS } from './data/definitions.js';
import { DOCTOR_COMMANDS } from './doctor/definitions.js';
import { ETCDUTL_COMMANDS } from './etcdutl/definitions.js';
import { HELP_COMMANDS } from './help/definitions.js';
import { KEYS_COMMANDS } from './keys/definitions.js';
import { LEASE_COMMANDS } from './lease/definitions.js';
import { GUARD_COMMANDS, LOCK_COMMANDS } from './lock/definitions.js';
import { LOG_DUMP_COMMANDS } from './log-dump/definitions.js';
import { MIGRATE_COMMANDS } from './migrate/definitions.js';
import { MIRROR_COMMANDS } from './mirror/definitions.js';
import { QUOTA_COMMANDS } from './quota/definitions.js';
import { RECOVER_COMMANDS } from './recover/definitions.js';
import { REGISTER_COMMANDS } from './register/definitions.js';
import { ROLLBACK_COMMANDS } from './rollback/definitions.js';
import { SNAPSHOT_COMMANDS } from './snapshot/definitions.js';
import { TOP_COMMANDS } from './top/definitions.js';

export const COMMANDS: readonly Command[] = [
  ...KEYS_COMMANDS,
  ...LEASE_COMMANDS,
  ...LOCK_COMMANDS,
  ...GUARD_COMMANDS,
  ...REGISTER_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...QUOTA_COMMANDS,
  ...APPLY_COMMANDS,
  ...AUTH_COMMANDS,
  ...RECOVER_COMMANDS,
  ...SNAPSHOT_COMMANDS,
  ...BACKUP_COMMANDS,
  ...ETCDUTL_COMMANDS,
  ...MIGRATE_COMMANDS,
  ...LOG_DUMP_COMMANDS,
  ...CERTS_COMMANDS,
  ...COMPOSE_COMMANDS,
  ...DOCTOR_COMMANDS,
  ...TOP_COMMANDS,
  ...DATA_COMMANDS,
  ...ROLLBACK_COMMANDS,
  ...HELP_COMMANDS,
  ...COMPLETION_COMMANDS,
  ...MIRROR_COMMANDS,
  ...CHECK_COMMANDS,
];
