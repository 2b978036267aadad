/** All subcommands. To add one, add a row to a file in `table/`. */
import type { Command } from './command.js';
import { AUTH_COMMANDS } from './table/auth.js';
import { CLUSTER_COMMANDS } from './table/cluster.js';
import { DIAGNOSTIC_COMMANDS } from './table/diagnostics.js';
import { FILE_COMMANDS } from './table/files.js';
import { KEY_COMMANDS } from './table/keys.js';
import { UTILITY_COMMANDS } from './table/utility.js';

export const COMMANDS: readonly Command[] = [
  ...KEY_COMMANDS,
  ...CLUSTER_COMMANDS,

  ...AUTH_COMMANDS,
  ...FILE_COMMANDS,
  ...DIAGNOSTIC_COMMANDS,
  ...UTILITY_COMMANDS,
];
