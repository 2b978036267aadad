/** The rows of `quota` in the command table. */
import { clusterCommands, loaderFor } from '../../shared/command.js';
import { QUOTA_LIST, QUOTA_SET } from './flags.js';

const quota = loaderFor(() => import('./quota-commands.js'));

export const QUOTA_COMMANDS = clusterCommands('cluster', {
  'quota set PREFIX': {
    summary: 'Limits the size, key count or write rate of a prefix, or sets its priority',
    flags: QUOTA_SET,
    about: `Creates the quota of PREFIX, or changes the given settings and keeps the others. The
value none removes a setting. A quota without limits only reports usage.

Byte and key limits count current keys and values, excluding history. A full prefix rejects only
writes that would grow it. If prefixes are nested, the limits of all of them apply.

With authentication enabled, the quota commands require the root role.`,
    examples: [
      'quota set /registry/events/ --bytes 256MiB --priority low',
      'quota set app/ --keys 10000 --writes-per-second 100',
      'quota set app/ --keys none',
    ],
    words: ['key', 'none'],
    load: quota('quotaSetCommand'),
  },
  'quota list': {
    summary: 'Lists the quotas by prefix and their usage',
    flags: QUOTA_LIST,
    about: `The status reflects the writes that the responding member rejected in the last minute.
conclavectl doctor checks all members.`,
    examples: ['quota list', 'quota list -w json'],
    load: quota('quotaListCommand'),
  },
  'quota remove PREFIX': {
    summary: 'Removes the quota of a prefix, without deleting any keys',
    examples: ['quota remove app/'],
    words: ['quota', 'none'],
    load: quota('quotaRemoveCommand'),
  },
});
