/** The `lease` subcommands. */
import { once } from 'node:events';
import type { Client, Lease } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { EtcdError, LeaseKeepAliveResponse, LeaseService } from '@conclave/wire';
import { inSeconds, parseGoInt } from '../../shared/flags/parse-flags.js';
import { leaseText } from '../../shared/print/simple.js';
import {
  ArgumentError,
  EXIT_BAD_CONNECTION,
  EXIT_ERROR,
  failureText,
  orElse,
} from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  etcdctlCommand,
  onlyWord,
  rpcCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import { LEASE_KEEP_ALIVE, LEASE_TTL } from './flags.js';

/** etcd's client assumes this TTL until it has received the first response. */
const FIRST_RENEWAL_TIMEOUT_MS = 5_000;

function leaseOf(line: CommandArguments, otherwise: string): bigint {
  const id = parseGoInt(onlyWord(line.words, otherwise), 16);
  if (typeof id === 'bigint') return id;
  throw new ArgumentError(`bad lease ID arg (${id}), expecting ID in Hex`);
}

export const grantCommand = rpcCommand(
  LeaseService.leaseGrant,
  [],
  ({ words }) => {
    const ttl = parseGoInt(
      inSeconds(onlyWord(words, 'lease grant command needs TTL argument')),
      10,
    );
    if (typeof ttl === 'string')
      throw new ArgumentError(
        `bad TTL (${ttl})`,
        'TTL must be whole seconds, such as 90, 90s or 10m.',
      );
    return [{ TTL: Number(ttl) }];
  },
  [EXIT_ERROR, 'failed to grant lease'],
);

export const revokeCommand = rpcCommand(
  LeaseService.leaseRevoke,
  [],
  (line) => {
    const id = leaseOf(line, 'lease revoke command needs 1 argument');
    return [{ ID: id }, { id }];
  },
  [EXIT_ERROR, 'failed to revoke lease'],
);

export const timeToLiveCommand = rpcCommand(
  LeaseService.leaseTimeToLive,
  LEASE_TTL,
  (line) => {
    const ID = leaseOf(line, 'lease timetolive command needs lease ID as argument');
    const keys = line.flags.bool('keys');
    return [{ ID, keys }, { withKeys: keys }];
  },
  [EXIT_BAD_CONNECTION],
);

export const listCommand = rpcCommand(LeaseService.leaseLeases, [], () => [{}], [
  EXIT_BAD_CONNECTION,
]);

export const keepAliveCommand = etcdctlCommand({
  flags: LEASE_KEEP_ALIVE,
  responseType: LeaseKeepAliveResponse,
  read: (line) => ({
    id: leaseOf(line, 'lease keep-alive command needs lease ID as argument'),
    isOnce: line.flags.bool('once'),
  }),
  run: async ({ id, isOnce }, { endpoints, printer, out }) => {
    const client = await endpoints.client();
    const print = (response: LeaseKeepAliveResponse): void => {
      printer.show(LeaseKeepAliveResponse, response);
      if (out.gone) client.close();
    };
    if (isOnce) return void (await orElse(startRenewing(client, id, print), EXIT_BAD_CONNECTION));
    await orElse(renewUntilLost(client, id, print), EXIT_BAD_CONNECTION);
    if (printer.format === 'simple') out.print(`lease ${leaseText(id)} expired or revoked.`);
  },
});

type OnRenewal = (response: LeaseKeepAliveResponse) => void;

/** Rejects with the error of the last attempt, as etcdctl prints it. */
function startRenewing(client: Client, id: bigint, onRenewal: OnRenewal): Promise<Lease> {
  return client.leases
    .keepAlive(id, { timeoutMs: FIRST_RENEWAL_TIMEOUT_MS, onRenewal })
    .catch((error: Error) => Promise.reject(error.cause ?? error));
}

/** Resolves when the lease has expired or must be assumed to have, or the client is closed. */
async function renewUntilLost(client: Client, id: bigint, onRenewal: OnRenewal): Promise<void> {
  let failure: unknown = null;
  try {
    const { signal } = await startRenewing(client, id, (response) => {
      try {
        onRenewal(response);
      } catch (error) {
        failure = error;
        client.close();
      }
    });
    if (!signal.aborted) await once(signal, 'abort');
    failure ??= (signal.reason as Error).cause ?? null;
  } catch (error) {
    failure = error;
  }
  const isLost = isTransient(failure) || failureText(failure) === EtcdError.LEASE_NOT_FOUND;
  if (failure !== null && !isLost) throw failure as Error;
}
