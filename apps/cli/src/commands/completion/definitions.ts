/** The flags and help of `completion`. */
import { localCommands } from '../../shared/command.js';

export const COMPLETION_COMMANDS = localCommands('utility', {
  'completion bash|zsh|fish': {
    summary: 'Generates a shell completion script',
    about: `The script completes commands, flags and flag values. It also completes keys, member
IDs, users and roles by querying the cluster that the command line or environment specifies.`,
    examples: [
      'completion bash > /etc/bash_completion.d/conclavectl',
      'completion zsh > "${fpath[1]}/_conclavectl"',
      'completion fish > ~/.config/fish/completions/conclavectl.fish',
    ],
    words: [['bash', 'zsh', 'fish'], 'none'],
    load: async () => (await import('./completion-command.js')).runCompletion,
  },
  '__complete WORD...': {
    summary: 'Prints completion candidates for the last argument',
    hidden: true,
    load: async () => (await import('./complete-command.js')).runComplete,
  },
});
