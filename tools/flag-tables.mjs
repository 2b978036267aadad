// Loads the flag and command tables from the sources, for generated docs, man pages and completions.
import { loadSource } from './load-source.mjs';

const TABLES = `
  export { FLAG_GROUPS } from './apps/node/src/config/flag-table.ts';
  export { ALIASES, OBSOLETE } from './apps/node/src/config/old-flags.ts';
  export { GATES } from './apps/node/src/config/feature-gates.ts';
  export { GATEWAY_FLAGS } from './apps/gateway/src/flag-table.ts';
  export { DISCOVERY_FLAGS } from './apps/discovery/src/flag-table.ts';
  export { CONNECTION } from './apps/cli/src/flag-table.ts';
  export { COMMANDS } from './apps/cli/src/commands/command-table.ts';
  export { GROUPS } from './apps/cli/src/commands/command.ts';
  export { SCRIPTS, completionScript } from './apps/cli/src/completion/scripts.ts';
  export { CONCLAVE_VERSION } from '@conclave/process';
`;

export const flagTables = () => loadSource(TABLES);
