/** `lock`: holds a lock while a command runs, or until interrupted. */
import { decodeUtf8 } from '@conclave/base';
import { LockService, RangeResponse } from '@conclave/wire';
import { numberOf } from '../../shared/flags/parse-flags.js';
import { ArgumentError, ExitError } from '../../shared/subcommand/errors.js';
import { type EtcdctlContext, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { runCommand } from '../../shared/terminal/child-process.js';
import { LOCK } from './flags.js';
import { DEFAULT_TTL_SECONDS, withSession } from './lock-session.js';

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
    withSession(context.endpoints, ttlSeconds, async (session) => {
      const request = { name, lease: session.lease.id };
      const { key, header } = await session.acquire(LockService.lock, request);
      const lost = warnOnce(context, command.length > 0);
      const response = await session.confirm(key, lost);
      if (command.length === 0) {
        context.printer.show(RangeResponse, response);
        return session.hold('session expired');
      }
      let isRunning = true;
      void session.lease.lost.then(() => isRunning && lost());
      const { exitCode, failure } = await runCommand(command, {
        ETCD_LOCK_KEY: decodeUtf8(key),
        // As in etcdctl, this is the token only if the lock was free.
        ETCD_LOCK_REV: String(header?.revision ?? 0),
        CONCLAVE_LOCK_TOKEN: String(response.kvs[0]?.createRevision),
      });
      isRunning = false;
      if (failure !== null) throw new ExitError(failure, exitCode);
    }),
});

/** An expiry both ends the lease and deletes the key. */
function warnOnce({ err }: EtcdctlContext, hasCommand: boolean): () => void {
  const when = hasCommand ? ' while the command is still running' : '';
  let hasWarned = false;
  return () => {
    if (!hasWarned) err.print(`Warning: the lock was lost${when}; another client may now hold it`);
    hasWarned = true;
  };
}
