/** `lock`: holds a lock while a command runs, or until interrupted. */
import { decodeUtf8 } from '@conclave/base';
import { RangeResponse } from '@conclave/wire';
import { numberOf } from '../../shared/flags/parse-flags.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { LOCK } from './flags.js';
import { DEFAULT_TTL_SECONDS, showAndHold, withLock } from './hold-lock.js';
import { LockedJob } from './locked-job.js';

export const lockCommand = etcdctlCommand({
  flags: LOCK,
  responseType: RangeResponse,
  read: ({ flags, words }) => {
    const [name, ...command] = words;
    if (name === undefined) {
      throw new ArgumentError('lock takes a lock name argument and an optional command to execute');
    }
    const ttl = numberOf(flags, 'ttl');
    return {
      name,
      ttlSeconds: ttl > 0 ? ttl : DEFAULT_TTL_SECONDS,
      command: command.map((w) => decodeUtf8(w)),
    };
  },
  run: ({ name, ttlSeconds, command }, context) =>
    withLock(context, name, { ttl: ttlSeconds }, (held) =>
      command.length === 0
        ? showAndHold(context, held, 'session expired')
        : new LockedJob(held, ttlSeconds, context.err).run(command),
    ),
});
