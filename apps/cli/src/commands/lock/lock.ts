/** `lock`: holds a lock while a command runs, or until interrupted. */
import { decodeUtf8 } from '@conclave/base';
import { KvService, LockService, RangeResponse } from '@conclave/wire';
import { numberOf } from '../../shared/flags/parse-flags.js';
import { ArgumentError, ExitError } from '../../shared/subcommand/errors.js';
import { type EtcdctlContext, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { runCommand } from '../../shared/terminal/child-process.js';
import { LOCK } from './flags.js';
import { DEFAULT_TTL_SECONDS, type Session, withSession } from './lock-session.js';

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
      if (command.length > 0)
        return runLocked(session, key, header?.revision ?? 0, command, context);
      const response = await context.endpoints.request(KvService.range, { key });
      if (response.kvs.length === 0) throw new Error('lock lost on init');
      context.printer.show(RangeResponse, response);
      await session.hold('session expired');
    }),
});

async function runLocked(
  session: Session,
  key: Uint8Array,
  revision: number,
  command: readonly string[],
  { err }: EtcdctlContext,
): Promise<void> {
  let isRunning = true;
  void session.lease.lost.then(() => {
    if (!isRunning) return;
    err.print(
      'Warning: the lock was lost while the command is still running; another client may now hold it',
    );
  });
  const { exitCode, failure } = await runCommand(command, {
    ETCD_LOCK_KEY: decodeUtf8(key),
    ETCD_LOCK_REV: String(revision),
  });
  isRunning = false;
  if (failure !== null) throw new ExitError(failure, exitCode);
}
