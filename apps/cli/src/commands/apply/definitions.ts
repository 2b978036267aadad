/** The row of `apply` in the command table. */
import { clusterCommands } from '../../shared/command.js';
import { APPLY } from './flags.js';

export const APPLY_COMMANDS = clusterCommands('access', {
  'apply FILE|-': {
    summary: 'Creates the users, roles, quotas and initial keys that a file declares',
    flags: APPLY,
    about: `Validates the whole YAML or JSON file, and then gives each declared user and role
exactly what the file declares. If the file omits an existing user or password, or leaves
authentication disabled without stating it, the command changes nothing and prints the choices.
It never overwrites or deletes a key, and warns first if a user will briefly lose access that the
file keeps. It enables authentication only if root can then log in.
It removes nothing if the input is a pipe of YAML whose last line is not "...".
It exits with code 3 if it refuses the file. export -w yaml writes this form:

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
