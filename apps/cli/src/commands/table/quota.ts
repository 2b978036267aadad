/** The rows of the quota subcommands, which etcdctl does not have. */
import { QUOTA_LIST, QUOTA_SET } from '../../flags/flag-table.js';
import { type Command, loaderFor } from '../command.js';

const quota = loaderFor(() => import('../../quota/quota-commands.js'));

export const QUOTA_COMMANDS: readonly Command[] = [
  {
    path: 'quota set',
    usage: 'PREFIX',
    summary: 'Limits the size, key count or write rate of a prefix, or sets its priority',
    group: 'cluster',
    flags: QUOTA_SET,
    connects: true,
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
  {
    path: 'quota list',
    usage: '',
    summary: 'Lists the quotas by prefix and their usage',
    group: 'cluster',
    flags: QUOTA_LIST,
    connects: true,
    about: `The status reflects the writes that the responding member rejected in the last minute.
conclavectl doctor checks all members.`,
    examples: ['quota list', 'quota list -w json'],
    words: ['none'],
    load: quota('quotaListCommand'),
  },
  {
    path: 'quota remove',
    usage: 'PREFIX',
    summary: 'Removes the quota of a prefix, without deleting any keys',
    group: 'cluster',
    connects: true,
    examples: ['quota remove app/'],
    words: ['quota', 'none'],
    load: quota('quotaRemoveCommand'),
  },
];
