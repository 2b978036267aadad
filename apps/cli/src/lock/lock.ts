/** `lock`: holds a lock while a command runs, or until a signal comes. */
import { decodeUtf8 } from '@conclave/base';
import { KvService, LockService, RangeResponse } from '@conclave/wire';
import { ExitFault, TypedFault } from '../command-fault.js';
import { LOCK } from '../flag-table.js';
import { runCommand } from '../run-command.js';
import type { Place, Verb } from '../verb.js';
import { numberOf } from '../verb-flags.js';
import { Session } from './session.js';

/** As etcd's client takes a time to live of 0. */
const TTL_SECONDS = 60;

interface LockAsked {
  readonly name: Uint8Array;
  readonly ttlSeconds: number;
  /** Empty: none. */
  readonly command: readonly string[];
}

export const lockVerb: Verb<LockAsked> = {
  flags: LOCK,
  answer: RangeResponse,
  read: ({ flags, words }) => {
    const [name, ...command] = words;
    if (name === undefined) {
      throw new TypedFault('lock takes a lock name argument and an optional command to execute');
    }
    const ttl = numberOf(flags, 'ttl');
    return {
      name,
      ttlSeconds: ttl > 0 ? ttl : TTL_SECONDS,
      command: command.map((w) => decodeUtf8(w)),
    };
  },
  run: async ({ name, ttlSeconds, command }, place) => {
    const session = await Session.open(place.endpoints, ttlSeconds);
    try {
      const { key, header } = await session.acquire(LockService.lock, {
        name,
        lease: session.lease,
      });
      if (command.length === 0) await hold(session, key, place);
      else await runLocked(session, key, header?.revision ?? 0, command, place);
    } catch (error) {
      // It ends by itself in the end; the fault is what is to be told.
      await session.end().catch(() => undefined);
      throw error;
    }
    await session.end();
  },
};

async function hold(
  session: Session,
  key: Uint8Array,
  { endpoints, printer }: Place,
): Promise<void> {
  const answer = await endpoints.ask(KvService.range, { key });
  if (answer.kvs.length === 0) throw new Error('lock lost on init');
  printer.show(RangeResponse, answer);
  const lost = session.lost.then(() => 'lost');
  if ((await Promise.race([lost, session.stopped])) === 'lost') throw new Error('session expired');
}

async function runLocked(
  session: Session,
  key: Uint8Array,
  revision: number,
  command: readonly string[],
  { err }: Place,
): Promise<void> {
  let isRunning = true;
  void session.lost.then(() => {
    if (!isRunning) return;
    err.line(
      'Warning: the lock was lost while the command is still running; another client may now hold it',
    );
    err.flush();
  });
  const { exitCode, fault } = await runCommand(command, {
    ETCD_LOCK_KEY: decodeUtf8(key),
    ETCD_LOCK_REV: String(revision),
  });
  isRunning = false;
  if (fault !== null) throw new ExitFault(fault, exitCode);
}
