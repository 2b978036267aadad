/** All subcommands. To add one, add a row to a file in `table/`. */
import { AUTH_COMMANDS } from './table/auth.js';
import { CLUSTER_COMMANDS } from './table/cluster.js';
import type { Command } from './command.js';
import { FILE_COMMANDS } from './table/files.js';
import { DIAGNOSTIC_COMMANDS } from './table/diagnostics.js';
import { KEY_COMMANDS } from './table/keys.js';
import { QUOTA_COMMANDS } from './table/quota.js';
import { UTILITY_COMMANDS } from './table/utility.js';

export const COMMANDS: readonly Command[] = [
  ...KEY_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...QUOTA_COMMANDS,
  ...AUTH_COMMANDS,
  ...FILE_COMMANDS,
  ...DIAGNOSTIC_COMMANDS,
  ...UTILITY_COMMANDS,
];
