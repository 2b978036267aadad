/** The rows of `help`, `version`, `completion` and the other utilities. */
import { CHECK_DATASCALE, CHECK_PERF, MIRROR } from '../../flags/flag-table.js';
import { loaderFor, localCommands } from '../command.js';

const load = loaderFor(() => import('../builtin-commands.js'));

export const UTILITY_COMMANDS = localCommands('utility', {
  'help [COMMAND]': {
    summary: 'Shows help for a command',
    load: load('runHelp'),
  },
  options: {
    summary: 'Lists the global flags',
    load: load('runOptions'),
  },
  'etcdctl COMMAND': {
    summary: 'Runs a command in etcdctl compatibility mode',
    about: `Uses etcdctl's behavior where conclavectl differs: member add adds a voting member and
returns immediately, watch treats * as a literal character, and version prints the etcd version.
Running conclavectl through a link named etcdctl has the same effect.`,
    examples: ['etcdctl member add n4 --peer-urls http://10.0.0.4:2380'],
    load: load('runHelp'),
  },
  'etcdutl COMMAND': {
    summary: 'Runs a command in etcdutl compatibility mode',
    about: 'Running conclavectl through a link named etcdutl has the same effect.',
    examples: ['etcdutl snapshot status backup.db -w table'],
    load: load('runHelp'),
  },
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
    load: load('runCompletion'),
  },
  '__complete WORD...': {
    summary: 'Prints completion candidates for the last argument',
    hidden: true,
    load: async () => (await import('../../completion/complete-command.js')).runComplete,
  },
  version: {
    summary: 'Prints the version of conclavectl',
    load: load('runVersion'),
  },
  'make-mirror DESTINATION': {
    summary: 'Continuously mirrors keys to another cluster',
    flags: MIRROR,
    connects: true,
    about: `Copies the existing keys, then replicates every change until interrupted. Prints the
number of mirrored keys every 30 seconds. Leases are not copied. Retries while the destination is
unavailable.`,
    examples: ['make-mirror --prefix app/ 10.0.1.1:2379'],
    load: async () => (await import('../../mirror/make-mirror.js')).mirrorCommand,
  },
  'check perf': {
    summary: 'Checks write throughput and latency for 60 seconds',
    flags: CHECK_PERF,
    connects: true,
    about: `The loads s, m, l and xl send 150, 1,000, 8,000 and 15,000 puts per second. The check
fails if a request fails, throughput is 90% of the target or less, a request takes longer than 500
ms, or the standard deviation of latency exceeds 100 ms.`,
    load: async () => (await import('../../check/check.js')).perfCommand,
  },
  'check datascale': {
    summary: 'Measures the memory that the first endpoint uses to store a workload',
    flags: CHECK_DATASCALE,
    connects: true,
    about:
      'The loads s, m, l and xl write 10,000, 100,000, 1,000,000 and 3,000,000 key-value pairs of 1 KiB.',
    load: async () => (await import('../../check/check.js')).datascaleCommand,
  },
});
