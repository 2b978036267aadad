/** The row of `apply` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { APPLY } from './flags.js';

export const APPLY_COMMANDS = clusterCommands('access', {
  'apply FILE|-': {
    summary: 'Creates the users, roles, quotas and initial keys that a file declares',
    flags: APPLY,
    about: `Validates the whole YAML or JSON file, and then makes only the changes that are missing.
It never overwrites or deletes a key, and warns first if a user will briefly lose access that the
file keeps. It enables authentication only if root can then log in.
It exits with code 3 if the file is invalid. export -w yaml writes this form:

  authentication: true
  roles:
    app:
      permissions:
        - { prefix: app/, access: readwrite }
  users:
    root: { passwordFile: root.password }
    app: { roles: [app] }
  quotas:
    app/: { bytes: 64MiB, writesPerSecond: 100 }
  keys:
    app/port: 8080`,
    examples: ['apply access.yml --dry-run', 'apply access.yml --prune'],
    words: ['file', 'none'],
    load: async () => (await import('./apply.js')).applyCommand,
  },
});
