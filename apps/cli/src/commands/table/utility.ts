/** The rows of `help`, `version`, `completion` and the other utilities. */
import { CHECK_DATASCALE, CHECK_PERF, MIRROR } from '../../flags/flag-table.js';
import { type Command, loaderFor } from '../command.js';

const load = loaderFor(() => import('../builtin-commands.js'));

export const UTILITY_COMMANDS: readonly Command[] = [
  {
    path: 'help',
    usage: '[COMMAND]',
    summary: 'Shows help for a command',
    group: 'utility',
    load: load('runHelp'),
  },
  {
    path: 'options',
    usage: '',
    summary: 'Lists the global flags',
    group: 'utility',
    load: load('runOptions'),
  },
  {
    path: 'etcdctl',
    usage: 'COMMAND',
    summary: 'Runs a command in etcdctl compatibility mode',
    group: 'utility',
    about: `Uses etcdctl's behavior where conclavectl differs: member add adds a voting member and
returns immediately, watch treats * as a literal character, and version prints the etcd version.
Running conclavectl through a link named etcdctl has the same effect.`,
    examples: ['etcdctl member add n4 --peer-urls http://10.0.0.4:2380'],
    load: load('runHelp'),
  },
  {
    path: 'etcdutl',
    usage: 'COMMAND',
    summary: 'Runs a command in etcdutl compatibility mode',
    group: 'utility',
    about: 'Running conclavectl through a link named etcdutl has the same effect.',
    examples: ['etcdutl snapshot status backup.db -w table'],
    load: load('runHelp'),
  },
  {
    path: 'completion',
    usage: 'bash|zsh|fish',
    summary: 'Generates a shell completion script',
    group: 'utility',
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
  {
    path: '__complete',
    usage: 'WORD...',
    summary: 'Prints completion candidates for the last argument',
    group: 'utility',
    hidden: true,
    load: async () => (await import('../../completion/complete-command.js')).runComplete,
  },
  {
    path: 'version',
    usage: '',
    summary: 'Prints the version of conclavectl',
    group: 'utility',
    load: load('runVersion'),
  },
  {
    path: 'make-mirror',
    usage: 'DESTINATION',
    summary: 'Continuously mirrors keys to another cluster',
    group: 'utility',
    flags: MIRROR,
    connects: true,
    about: `Copies the existing keys, then replicates every change until interrupted. Prints the
number of mirrored keys every 30 seconds. Leases are not copied. Retries while the destination is
unavailable.`,
    examples: ['make-mirror --prefix app/ 10.0.1.1:2379'],
    words: ['none'],
    load: async () => (await import('../../mirror/make-mirror.js')).mirrorCommand,
  },
  {
    path: 'check perf',
    usage: '',
    summary: 'Checks write throughput and latency for 60 seconds',
    group: 'utility',
    flags: CHECK_PERF,
    connects: true,
    about: `The loads s, m, l and xl send 150, 1,000, 8,000 and 15,000 puts per second. The check
fails if a request fails, throughput is 90% of the target or less, a request takes longer than 500
ms, or the standard deviation of latency exceeds 100 ms.`,
    words: ['none'],
    load: async () => (await import('../../check/check.js')).perfCommand,
  },
  {
    path: 'check datascale',
    usage: '',
    summary: 'Measures the memory that the first endpoint uses to store a workload',
    group: 'utility',
    flags: CHECK_DATASCALE,
    connects: true,
    about:
      'The loads s, m, l and xl write 10,000, 100,000, 1,000,000 and 3,000,000 key-value pairs of 1 KiB.',
    words: ['none'],
    load: async () => (await import('../../check/check.js')).datascaleCommand,
  },
];
